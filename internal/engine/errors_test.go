package engine

import (
	"errors"
	"testing"
)

func TestTargetIsNamedOnce(t *testing.T) {
	for _, text := range []string{"input/output error", "the target /mnt/b: input/output error"} {
		if got := (targetError{errors.New(text), "/mnt/b"}).Error(); got != "the target /mnt/b: input/output error" {
			t.Errorf("%s: %s", text, got)
		}
	}
}
