// Command storebench tells whether a volume can sustain JetStream's Raft
// workloads, how far it is from the edge, and if not, what is to blame.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"storebench/cmd/storebench/internal/worker"
	"storebench/internal/slowvolume"
)

func main() {
	slowvolume.ServeIfChild()
	// A shell's name for the working directory may have links in it. With that name, ../FILE would be
	// another file here than for every other program.
	_ = os.Unsetenv("PWD")
	worker.Waiting = tellWaiting
	ctx, stop := signal.NotifyContext(context.Background(), endings()...)
	err := newRoot().ExecuteContext(ctx)
	silent.end()
	code := exitCode(err)
	if message := errorText(err); message != "" {
		fmt.Fprintln(os.Stderr, "storebench: "+message)
	}
	stop()
	os.Exit(code)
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
