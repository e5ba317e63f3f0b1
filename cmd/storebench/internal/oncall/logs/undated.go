package logs

import (
	"slices"

	"storebench/internal/serverlog"
)

// undated is what lines without a time tell of other servers by their order. That is known within one file alone.
type undated struct {
	files   int
	file    *Source  // the last one
	dialled []string // the kinds of targets that were not reached
	failed  []target // those without a connection since
	lost    []string // the other ends of connections that are not made again
	back    []link   // of those that are
}

func (u *undated) take(e serverlog.Event) {
	if to := targetOf(e.Text); to.kind != "" && !slices.Contains(u.failed, to) && len(u.failed) < maxTargets {
		u.dialled, u.failed = unique(append(u.dialled, to.kind)), append(u.failed, to)
	}
	l, is := linkOf(e)
	if !is || max(len(u.failed), len(u.lost)) >= maxTargets { // of too many it is never known that all are back
		return
	}
	u.failed = slices.DeleteFunc(u.failed, l.reaches)
	if l.ends {
		u.lost = unique(append(u.lost, l.of))
	} else if slices.Contains(u.lost, l.of) {
		u.lost, u.back = without(u.lost, []string{l.of}), append(u.back[:min(len(u.back), maxTargets)], l)
	}
}

func (u *undated) merge(o undated) {
	*u = undated{u.files + o.files, nil, slices.Concat(u.dialled, o.dialled), slices.Concat(u.failed, o.failed), slices.Concat(u.lost, o.lost), slices.Concat(u.back, o.back)}
}

// over says whether all that was lost, or dialled in vain, has a connection at the end.
func (u *undated) over() bool { return u.files == 1 && len(u.failed)+len(u.lost) == 0 }
