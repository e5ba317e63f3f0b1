package cli

import (
	"context"
	"fmt"
	"os"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/report/checkreport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/text/escape"
)

// gatedCheck is a check that is compared with a history, and added to it.
type gatedCheck struct {
	history *compare.History
	dir     string
	measure func(context.Context) (*results.Check, error)
	request *engine.Request // of measure

	saved   []string // the paths of the runs
	saveErr error
}

// run measures, and once more if the gate asks for that. It saves each run as soon as it has ended, and returns the
// last. If the second run cannot start, it returns the first, whose regression is then not confirmed.
func (c *gatedCheck) run(ctx context.Context) (*results.Check, error) {
	first, err := c.measure(ctx)
	if err != nil {
		return nil, err
	}
	repeat := c.history.Apply(first, nil)
	c.save(ctx, first)
	if !repeat {
		return first, nil
	}

	c.request.Observe(runner.Progress{Note: "measuring once more: " + checkreport.RepeatReason(first)})
	// The history has only the values of the check, and what real servers have done must not be forgotten.
	rehearsal := first.Volumes[0].Rehearsal
	c.request.Rehearsal = nil
	c.request.FailFast = c.request.FailFast && rehearsal == nil
	second, err := c.measure(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, err
	case err != nil:
		c.request.Observe(runner.Progress{Note: "cannot measure once more: " + command.ErrorText(err)})
		return first, nil
	}
	for _, run := range second.Volumes {
		run.Rehearsal = rehearsal
	}
	c.history.Apply(second, first)
	c.save(ctx, second)
	return second, nil
}

func (c *gatedCheck) save(ctx context.Context, run *results.Check) {
	path, err := command.SaveInDir(ctx, c.dir, run)
	if err != nil {
		c.saveErr = fmt.Errorf("--history: %w", err)
		return
	}
	c.saved = append(c.saved, path)
}

// confirmSaved names the saved runs on stderr, unless quiet is set. It returns an error if a run was not saved.
func (c *gatedCheck) confirmSaved(quiet bool) error {
	if !quiet {
		for _, path := range c.saved {
			fmt.Fprintln(os.Stderr, "Added to the history:", escape.Terminal(path))
		}
	}
	return c.saveErr
}
