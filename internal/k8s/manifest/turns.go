package manifest

import (
	"fmt"
	"slices"
	"time"
)

// takeTurns lets each job check its volume twice: alone, while the others wait, and when all
// have had their turn at the same time as they do. Both checks are containers of one pod, so
// that they are of the same volume, whatever its class allows. The first one must end well for the
// second to begin, so no verdict fails them.
func (o Options) takeTurns(jobs []job) {
	together := o.Start.Add(time.Duration(len(jobs)) * o.Turn)
	for i := range jobs {
		j, turn := &jobs[i], o.Start.Add(time.Duration(i)*o.Turn)
		j.When = fmt.Sprintf("alone at %s, with the others at %s", inUTC(turn), inUTC(together))
		alone := j.Check
		alone.Name, alone.Args = "alone", o.startAt(turn, j.Check.Args)
		j.Alone = &alone
		j.Check.Name, j.Check.Args = "together", o.startAt(together, j.Check.Args)
		j.DeadlineSeconds = int64((o.Deadline + together.Add(o.Turn).Sub(o.Start)) / time.Second)
	}
}

// startAt are the arguments of a check that begins at a moment. The user's own stay last.
func (o Options) startAt(at time.Time, args []string) []string {
	return slices.Insert(slices.Clone(args), len(args)-len(o.Args), "--start-at", inUTC(at), "--fail-on", "never")
}

func inUTC(at time.Time) string { return at.UTC().Format(time.RFC3339) }
