// Package cli is the command line: commands, flags, signals and exit codes.
//
// A command has three parts: a struct that holds its flags, a constructor that declares its help and binds
// the flags, and a run method. A run method returns an error, which exitCode maps to the exit code.
package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"

	"storebench/internal/command"
	"storebench/internal/engine/worker"
	"storebench/internal/faultfs"
)

// Main runs the command in os.Args and returns its exit code.
func Main() int {
	faultfs.ServeIfChild()
	// $PWD may contain symbolic links, with which filepath.Abs would resolve ../FILE differently
	// from the kernel.
	_ = os.Unsetenv("PWD")
	worker.OnIdle = command.PrintWaiting
	ctx, stop := signal.NotifyContext(context.Background(), command.ShutdownSignals()...)
	err := newRoot().ExecuteContext(ctx)
	code := command.ExitCode(err)
	if message := command.ErrorText(err); message != "" {
		fmt.Fprintln(os.Stderr, "storebench: "+message)
	}
	stop()
	return code
}
