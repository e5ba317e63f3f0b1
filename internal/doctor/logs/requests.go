package logs

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
	"storebench/results/measure"
)

// request finds the kind of an API request and its stream, also with a domain.
var request = regexp.MustCompile(`^\$JS\.(?:[^.]+\.)?API\.((?:STREAM|CONSUMER|DIRECT)(?:\.(?:DURABLE|MSG|LEADER|PEER))?\.[A-Z]+)\.([^.]+)`)

func byTook(a, b ending) int { return cmp.Compare(a.took, b.took) }

// alike says whether most lines that ended together are of about the same length: then they began together, too,
// as when the process stood still. What waited for a lock began at any time.
func alike(group []ending) bool {
	sorted := slices.SortedFunc(slices.Values(group), byTook)
	median := sorted[len(sorted)/2].took
	near := chosen(group, func(e ending) bool { return (e.took - median).Abs() <= 500*time.Millisecond })
	return 2*len(near) > len(group)
}

// sent says whether a request began when a connection became busy, and took most of that time: the connection had sent it.
func (v *view) sent(loop ending) bool {
	first, _ := slices.BinarySearchFunc(v.endings, loop.at.Add(-loop.took/2), func(e ending, at time.Time) int { return e.at.Compare(at) })
	for _, e := range v.endings[first:] {
		if e.at.Sub(loop.at) > together {
			return false
		}
		if !e.loop && (loop.took-e.took-loop.at.Sub(e.at)).Abs() <= 500*time.Millisecond {
			return true
		}
	}
	return false
}

// oneLock says whether all slow lines ended together and began at different times: they waited for one lock.
func (in *incident) oneLock() bool {
	all := in.endings()
	return len(all) >= enough && !alike(all) && endedTogether(all)
}

func endedTogether(all []ending) bool {
	byTime := func(a, b ending) int { return a.at.Compare(b.at) }
	return slices.MaxFunc(all, byTime).at.Sub(slices.MinFunc(all, byTime).at) <= together
}

// sameSpan says whether all began together and ended together, as nearly as a thousandth of the time between.
func sameSpan(all []ending) bool {
	for _, e := range all {
		near := max(together, e.took/1000)
		if e.at.Sub(all[0].at).Abs() > near || (e.took-all[0].took).Abs() > near {
			return false
		}
	}
	return true
}

// slowRequest finds requests that take long where nothing else does: those of one kind on one stream, or
// those that waited for one lock.
func (in *incident) slowRequest() *finding.Finding {
	var all []ending
	kinds, streams := map[string]bool{}, map[string]bool{}
	for _, v := range in.servers {
		for _, e := range v.endings {
			if e.loop && v.sent(e) {
				continue
			}
			m := request.FindStringSubmatch(e.of)
			if m == nil {
				m = []string{"", e.of, ""}
			}
			kinds[m[1]], streams[m[2]] = true, true
			all = append(all, e)
		}
	}
	if len(all) == 0 {
		return nil
	}
	worst := slices.MaxFunc(all, byTook)
	m, of := request.FindStringSubmatch(worst.of), ""
	if m != nil && len(streams) == 1 {
		of = " on the stream " + m[2]
	}
	f := in.finding(finding.SlowRequest, waits...)
	switch {
	case in.oneLock(), of != "" && endedTogether(all) && !sameSpan(all):
		f.Says("%s%s waited for one lock, up to %s", measure.Plural(int64(len(all)), "request"), of, page.Duration(worst.took))
		f.For = []string{"they began at different times and ended together"}
		f.Now = append([]string{"what held the lock: a slow disk, too little CPU, or a long request? On that server, while it lasts: `storebench doctor`"}, f.Now...)
	case len(all) >= enough && in.paused().lines == 0 && sameSpan(all):
		f.Says("%s%s waited together for %s: the process stood still, or one lock was held", measure.Plural(int64(len(all)), "request"), of, page.Duration(worst.took))
		f.For = []string{"they began together and ended together"}
		f.Now, f.After = []string{"what held them up? On that server, while it lasts: `storebench doctor`"}, nil
	case len(kinds) == 1 && of != "":
		f.Says("requests of the kind %s%s take up to %s, and nothing else does", m[1], of, page.Duration(worst.took))
		f.For = []string{measure.Plural(int64(len(all)), "line") + ", all of this kind: as when the stream is large or has many gaps, and has to be read for each"}
		f.Now = append(f.Now, "if it is small, they waited for a lock, the disk or the CPU; on that server, while it lasts: `storebench doctor`")
	default:
		return nil
	}
	f.Against = []string{"no line of a slow or failed write"}
	return f
}
