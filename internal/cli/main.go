// Package cli is the command line: commands, flags, signals and exit codes.
package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"storebench/internal/faultfs"
	"storebench/internal/worker"
)

// Main runs the command in os.Args and returns its exit code.
func Main() int {
	faultfs.ServeIfChild()
	// A shell's name for the working directory may have links in it. With that name, ../FILE would be
	// another file here than for every other program.
	_ = os.Unsetenv("PWD")
	worker.OnIdle = tellWaiting
	ctx, stop := signal.NotifyContext(context.Background(), endings()...)
	err := newRoot().ExecuteContext(ctx)
	silent.end()
	code := exitCode(err)
	if message := errorText(err); message != "" {
		fmt.Fprintln(os.Stderr, "storebench: "+message)
	}
	stop()
	return code
}

// endings are the signals that end a run. A hang-up that nohup has the program ignore
// stays ignored; an interrupt does not, which shells have every job in the background
// ignore.
func endings() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
