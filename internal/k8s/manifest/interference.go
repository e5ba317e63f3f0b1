package manifest

import (
	"fmt"
	"slices"
	"time"
)

// scheduleInterference makes each job check its volume twice: alone, and then together with all others.
// Both checks run in one pod, so they use the same volume whatever its access mode. The second starts
// only if the first exits with 0, hence --fail-on never.
func (o Options) scheduleInterference(jobs []job) {
	together := o.Start.Add(time.Duration(len(jobs)) * o.Turn)
	for i := range jobs {
		j, turn := &jobs[i], o.Start.Add(time.Duration(i)*o.Turn)
		j.When = fmt.Sprintf("alone at %s, with the others at %s", formatUTC(turn), formatUTC(together))
		alone := j.Check
		alone.Name, alone.Args = "alone", o.startAt(turn, j.Check.Args)
		j.Alone = &alone
		j.Check.Name, j.Check.Args = "together", o.startAt(together, j.Check.Args)
		j.DeadlineSeconds = int64((o.Deadline + together.Add(o.Turn).Sub(o.Start)) / time.Second)
	}
}

// startAt adds the flags of a scheduled check to args, before the user's own.
func (o Options) startAt(at time.Time, args []string) []string {
	return slices.Insert(slices.Clone(args), len(args)-len(o.Args), "--start-at", formatUTC(at), "--fail-on", "never")
}

func formatUTC(at time.Time) string { return at.UTC().Format(time.RFC3339) }
