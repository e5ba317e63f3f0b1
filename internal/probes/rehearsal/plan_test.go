package rehearsal

import (
	"math"
	"slices"
	"testing"
	"time"

	"storebench/internal/nats/jsload"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// fullStreams returns replicated streams that hold some bytes in all, and delete their oldest messages.
func fullStreams(count int, stored units.Size) workload.StreamGroup {
	g := workload.StreamGroup{Name: "full", Count: count, Replicas: 3, Rate: 10, Size: 64 << 10, Stored: stored}
	g.Config.MaxBytes = stored / units.Size(count)
	return g
}

// probeFor returns a rehearsal on three servers, whose copy should have 5 GB.
func probeFor(groups ...workload.StreamGroup) *Probe {
	return &Probe{
		Hosts: Hosts{Names: []string{"a", "b", "c"}}, Workload: workload.Workload{Streams: groups},
		Source: 1, CopySpeed: 100e6, FillSpeed: 100e6, CopyTime: 50 * time.Second, Space: math.MaxInt64,
	}
}

func described(p *Probe) (r measure.Rehearsal) {
	newPlan(p).describe(&r)
	return r
}

func TestPlacement(t *testing.T) {
	single := workload.StreamGroup{Name: "single", Count: 4, Replicas: 1, Rate: 1, Size: 128}
	pl := newPlan(probeFor(fullStreams(12, 1e9), single))
	if roles := []int{pl.source, pl.target, pl.director}; !slices.Equal(roles, []int{1, 0, 2}) {
		t.Fatalf("source, target and director are %v", roles)
	}
	var led, singles [3]int
	for _, s := range pl.streams {
		if s.Group.Replicas == 1 {
			singles[s.holders[0]]++
		} else {
			led[s.leader]++
		}
	}
	if led != [3]int{4, 8, 0} {
		t.Errorf("the servers lead %v replicated streams", led)
	}
	if singles != [3]int{0, 2, 2} {
		t.Errorf("the servers hold %v unreplicated streams, but the replacement would lose those of server 0", singles)
	}
}

func TestSize(t *testing.T) {
	for _, tt := range []struct {
		name    string
		stored  units.Size
		space   int64
		want    float64 // bytes on each server, to within a tenth
		reduced bool
		gaps    []measure.Gap
	}{
		{"small streams stay whole", 1e9, math.MaxInt64, 1e9, false, nil},
		{"a terabyte shrinks to the time of the copy", 1e12, math.MaxInt64, 5e9, true, nil},
		{"or to the space", 1e12, 2e9, 1.6e9, true, nil},
		{"too little space is a gap", 1e12, 350e6, 50e6, true, []measure.Gap{measure.SmallStreams}},
	} {
		p := probeFor(fullStreams(10, tt.stored))
		p.Space = tt.space
		pl := newPlan(p)
		if got := pl.mostOfAnyServer((*stream).bytes); math.Abs(got-tt.want) > tt.want/10 {
			t.Errorf("%s: a server holds %.3g bytes, want %.3g", tt.name, got, tt.want)
		}
		if got := p.Info().Footprint.Bytes; got > tt.space && got-tt.space > 10*64<<10 { // each stream ends with a whole message
			t.Errorf("%s: the footprint is %d, but the space %d", tt.name, got, tt.space)
		}
		if r := described(p); r.Reduced != tt.reduced || !slices.Equal(r.Gaps, tt.gaps) {
			t.Errorf("%s: reduced is %v, with the gaps %v", tt.name, r.Reduced, r.Gaps)
		}
	}
}

func TestStreamsReachTheirNextBlocksAtDifferentTimes(t *testing.T) {
	pl := newPlan(probeFor(fullStreams(10, 1e9)))
	var untilNext []int64
	for _, s := range pl.streams {
		first := s.skipped + 1
		end := s.endOfBlock(first)
		if end < first || end-first >= s.perBlock()+1 || s.endOfBlock(end) != end || s.endOfBlock(end+1) <= end {
			t.Errorf("the block of message %d ends at %d", first, end)
		}
		untilNext = append(untilNext, end-first)
	}
	slices.Sort(untilNext)
	if len(slices.Compact(untilNext)) != len(pl.streams) {
		t.Errorf("the streams have %v messages left in their oldest blocks", untilNext)
	}
}

func TestBucketWithoutItsHistoryIsAGap(t *testing.T) {
	bucket := workload.StreamGroup{Name: "bucket", Count: 1, Replicas: 3, Rate: 10, Size: 64 << 10, Keys: 40_000}
	for history, want := range map[int]bool{1: false, 10: true} {
		bucket.Config.MaxMsgsPerSubject = history
		if gaps := described(probeFor(bucket)).Gaps; slices.Contains(gaps, measure.SmallStreams) != want {
			t.Errorf("with a history of %d, the gaps are %v", history, gaps)
		}
	}
}

func TestStreamsThatAKillDisrupts(t *testing.T) {
	const killed = 0
	for _, tt := range []struct {
		holders []int
		leader  int
		want    bool
	}{{[]int{0, 1, 2}, 0, true}, {[]int{0, 1, 2}, 1, false}, {[]int{0, 1, 2}, -1, true}, {[]int{0, 1}, 1, true}, {[]int{1, 2}, 1, false}} {
		s := &stream{Stream: &jsload.Stream{Group: workload.StreamGroup{Replicas: len(tt.holders)}}, holders: tt.holders}
		if got := s.dependsOn(killed, tt.leader); got != tt.want {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}
