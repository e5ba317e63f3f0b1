//go:build !linux

package rehearsal

import (
	"errors"
	"os"
)

func memoryFile([]byte) (*os.File, error) { return nil, errors.New("a rehearsal needs Linux") }
