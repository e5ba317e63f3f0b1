package probes

import (
	"context"
	"time"

	"storebench/internal/results/measure"
)

// minWindows is the number of windows in the least time of a saturation. The windows of a longer saturation are thus
// longer too, and vary less.
const minWindows = 3

// A rate gets MaxSaturationFactor times its least time to settle, but at most maxExtension more.
const (
	MaxSaturationFactor = 4
	maxExtension        = 24 * time.Second
)

// rateLoad is a load that saturates the volume.
type rateLoad struct {
	// window runs the load for about a length of time. The last measurement of its round is the rate, unless it returns
	// an error.
	window func(length time.Duration) (measure.Round, error)
	// briefly runs the load for a moment, without measuring it.
	briefly func() error
}

// saturate runs a load for at least minTime, and then until its rate has settled on every volume of the run. It returns
// the round of the last window, whose rate is that of the whole measure.Saturation.
func (env *Env) saturate(ctx context.Context, minTime time.Duration, load rateLoad) (measure.Round, error) {
	env.awaitPeers(ctx)
	s := saturation{load: load, start: time.Now(), windowLength: minTime / minWindows}
	deadline := s.start.Add(min(MaxSaturationFactor*minTime, minTime+maxExtension))
	err := s.settle(deadline)
	if err != nil {
		return s.last, err
	}
	if env.Peers != nil {
		err = s.continueUntil(ctx, env.Peers.Arrive())
		if err != nil {
			return s.last, err
		}
		// The last windows of the other volumes would be too fast if this one stopped before they end.
		err = env.repeatUntilPeersArrive(ctx, load.briefly)
	}
	rate := rateOf(s.last)
	rate.Value = new(s.Rate())
	rate.Saturation = &s.Saturation
	return s.last, err
}

// saturation is a measure.Saturation in progress.
type saturation struct {
	measure.Saturation
	load         rateLoad
	start        time.Time
	windowLength time.Duration
	last         measure.Round
}

// addWindow measures one more window.
func (s *saturation) addWindow() (err error) {
	s.last, err = s.load.window(s.windowLength)
	if err != nil {
		return err
	}
	end := time.Since(s.start).Seconds()
	s.Windows = append(s.Windows, measure.RateWindow{Seconds: end - s.Seconds, Rate: *rateOf(s.last).Value})
	s.Seconds = end
	return nil
}

// settle adds windows until the rate has settled, or the deadline has passed.
func (s *saturation) settle(deadline time.Time) error {
	for {
		if err := s.addWindow(); err != nil {
			return err
		}
		if len(s.Windows) < minWindows {
			continue
		}
		settled := s.Settled()
		timedOut := !time.Now().Before(deadline)
		if settled || timedOut {
			s.Unsettled = !settled && !s.EndsLevel()
			return nil
		}
	}
}

// continueUntil adds windows until the rates of all volumes have settled, and ends the saturation at that moment.
func (s *saturation) continueUntil(ctx context.Context, allSettled <-chan struct{}) error {
	end := make(chan time.Time, 1)
	go func() {
		select {
		case <-allSettled:
			end <- time.Now()
		case <-ctx.Done(): // the next window fails
		}
	}()
	for len(end) == 0 {
		if err := s.addWindow(); err != nil {
			return err
		}
	}
	s.Seconds = (<-end).Sub(s.start).Seconds()
	return nil
}

// rateOf returns the rate of a window.
func rateOf(window measure.Round) *measure.Measurement {
	return &window.Measurements[len(window.Measurements)-1]
}
