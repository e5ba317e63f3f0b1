package runner

// This file saturates the volumes of a group one at a time, which shows whether they share a limit.

import (
	"context"
	"slices"
	"time"
)

// AloneRound is a round of a step that Saturates on one of Runner.Volumes, while the others are idle.
type AloneRound struct {
	Step   string
	Volume int // the index in Runner.Volumes
}

// runAloneRounds runs the rounds that Runner.NextAlone asks for, each at most once.
func (g *group) runAloneRounds(ctx context.Context) {
	defer func() { g.timeAlone = 0 }()
	var done []AloneRound
	for g.NextAlone != nil && g.halted == nil && ctx.Err() == nil {
		next := slices.DeleteFunc(g.NextAlone(g.recording()), func(round AloneRound) bool {
			return slices.Contains(done, round) || g.stepNamed(round.Step).stopped
		})
		if len(next) == 0 {
			return
		}
		g.timeAlone = 0
		for _, round := range next[1:] {
			g.timeAlone += g.stepNamed(round.Step).roundTime(1)
		}
		round, m := next[0], g.members[next[0].Volume]
		name := round.Step + " of " + m.name() + " alone"
		g.progress(Progress{Step: name, Round: 1, Rounds: 1, RoundTime: g.stepNamed(round.Step).roundTime(1)})
		g.runOn(ctx, []*member{m}, roundRequest{Step: round.Step, Number: 1, Alone: true})
		done = append(done, round)
	}
}

// TimeAlone returns the time that it takes to saturate a number of volumes one at a time.
func TimeAlone(steps []ProbeStep, volumes int) (total time.Duration) {
	for _, s := range steps {
		if s.Saturates {
			total += time.Duration(volumes) * s.roundTime(1)
		}
	}
	return total
}
