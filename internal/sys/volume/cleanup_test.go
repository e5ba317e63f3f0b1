package volume

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryNotEmpty(t *testing.T) {
	notEmpty := &fs.PathError{Op: "remove", Err: syscall.ENOTEMPTY}
	for name, tt := range map[string]struct {
		err   error
		lasts time.Duration
		want  error
	}{
		"file closed late":  {notEmpty, 300 * time.Millisecond, nil},
		"concurrent writer": {notEmpty, time.Minute, syscall.ENOTEMPTY},
		"another error":     {syscall.EIO, time.Millisecond, syscall.EIO},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := retryNotEmpty(func() error {
				if time.Since(start) < tt.lasts {
					return tt.err
				}
				return nil
			})
			if !errors.Is(err, tt.want) {
				t.Errorf("%s: %v, want %v", name, err, tt.want)
			}
		})
	}
}
