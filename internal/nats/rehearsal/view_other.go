//go:build !linux

package rehearsal

import (
	"context"
	"fmt"
	"io"
	"runtime"
)

var errSystem = fmt.Errorf("%w: it takes Linux, and this is %s: copy the store to a Linux machine, and rehearse on the copy", ErrNeeds, runtime.GOOS)

func (view) run(context.Context, []step, func(event)) error { return errSystem }

// Serve is for Linux alone.
func Serve(io.Reader, io.Writer) error { return errSystem }
