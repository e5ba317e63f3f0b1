package truth

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/cause"
)

// scripts/accuracy.sh sets these.
var (
	drawnFirst = flag.Uint64("drawn-first", 1, "the first seed of TestDrawn")
	drawnLast  = flag.Uint64("drawn-last", 0, "the last seed of TestDrawn")
)

// TestDrawn asks about a volume and a machine for each seed that the file has no answer of. It judges
// nothing: the table that it prints does, and below it stands how to ask again what was wrong.
func TestDrawn(t *testing.T) {
	if *accuracyFile == "" || *drawnLast == 0 {
		t.Skip("it takes hours: scripts/accuracy.sh runs it")
	}
	answers, err := readAnswers[tried](*accuracyFile)
	if err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	for seed := *drawnFirst; seed <= *drawnLast && time.Since(begin) < *accuracyUntil; seed++ {
		if slices.ContainsFunc(answers, func(a tried) bool { return a.Seed == seed }) {
			continue
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			row := drawn(seed)
			one := row.whole(t, int(seed))
			one.Seed, one.Want, one.Cause = seed, row.want, row.cause
			if err := keep(*accuracyFile, one); err != nil {
				t.Fatal(err)
			}
			answers = append(answers, one)
			t.Logf("%s, %s: %s, right is %v; %.0f %% of the CPUs lost", one.Volume, one.Profile, one.Status, one.Want, 100*one.Lost)
		})
	}
	fmt.Print(drawnTable(answers))
}

// run is about how long a profile's run takes at least. It sees whole periods of a volume.
var run = map[string]time.Duration{"quick": 10 * time.Second, "raft": 50 * time.Second, syncAlways: 45 * time.Second}

// drawn is the row that a seed makes: a volume, its file system, a profile, and what else uses the
// machine. The law is written down before anybody knows the answers; a change of it makes other
// rows of the same seeds.
func drawn(seed uint64) truth {
	r := rand.New(rand.NewPCG(seed, 0))
	profile, fs := pick(r, "quick", "raft", syncAlways), pick(r, "ext4", "xfs", "btrfs")
	laws := []func(*rand.Rand, string) sickness{drawFlush, drawStall, drawSpell, drawIOPS, drawCredit}
	if profile == "raft" { // the only one that reads, and that writes much
		laws = append(laws, drawBandwidth, drawRead)
	}
	ill := pick(r, laws...)(r, profile)
	ill.fs = fs
	row := truth{profile: profile, want: ill.right(profile), make: block(fs, ill.faults()...)}
	if slices.Equal(row.want, fails) {
		row.cause = cause.Device
	}
	if ill.bandwidth > 0 {
		row.budget = 2 * time.Minute // what it still has to write delays each step
	}
	when := last{ill.stall + ill.spell, ill.period}
	if when.period > 0 { // the volume is first ill some seconds after the run begins
		if wait := when.period - when.length - span(r, time.Second, 4*time.Second); wait > 0 {
			row.make = armed(wait, row.make)
		}
	}
	row.make, row.volume = load(r, when, row.make)
	row.volume = strings.Join(append(ill.faults(), fs, row.volume), ", ")
	return row
}

// load draws what else uses the machine: nothing in half of the rows. A volume that is ill from time
// to time may have it in just these moments.
func load(r *rand.Rand, when last, volume maker) (maker, string) {
	burners, processors := 2+r.IntN(5), float64(3+r.IntN(8))/10
	switch kind := r.IntN(8); {
	case kind < 4:
		return volume, "quiet"
	case kind < 6 && when.length > 0:
		return masked(burners, when, volume), fmt.Sprintf("%d CPU burners in step", burners)
	case kind < 7:
		return burnt(burners, volume), fmt.Sprintf("%d CPU burners", burners)
	}
	return rationed(processors, volume), fmt.Sprintf("a quota of %.1f CPUs", processors)
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// around draws a strength: half of them within a factor of 3 of a limit, the others 3 to 30 times
// away, on either side.
func around(r *rand.Rand, limit float64) float64 {
	away := math.Pow(3, r.Float64())
	if r.IntN(2) == 0 {
		away = 3 * math.Pow(10, r.Float64())
	}
	if r.IntN(2) == 0 {
		return limit / away
	}
	return limit * away
}

// seconds draws a time around a limit, within bounds.
func seconds(r *rand.Rand, limit, least, most time.Duration) time.Duration {
	drawn := time.Duration(around(r, float64(limit)))
	return min(max(drawn, least), most).Round(100 * time.Microsecond)
}

func span(r *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(r.Float64()*float64(most-least))
}

// limitFlush makes a durable append take as long as its limit.
const limitFlush = 5 * time.Millisecond

func drawFlush(r *rand.Rand, profile string) sickness {
	limit := limitFlush
	if profile != syncAlways && r.IntN(2) == 0 {
		limit = 500 * time.Millisecond // an election storm's
	}
	return sickness{flush: seconds(r, limit, 100*time.Microsecond, 2*time.Second)}
}

// drawPeriod draws a period of which a part makes a share around that of a p99. The part is a quarter at
// most, and two periods fit into a run if that leaves room.
func drawPeriod(r *rand.Rand, part time.Duration, profile string) time.Duration {
	period := seconds(r, 100*part, 4*part, max(4*part, run[profile]/2))
	return period.Round(10 * time.Millisecond)
}

func drawStall(r *rand.Rand, profile string) sickness {
	limit := pick(r, 2*time.Second, 100*time.Millisecond)
	stall := seconds(r, limit, 20*time.Millisecond, 6*time.Second)
	return sickness{stall: stall, period: drawPeriod(r, stall, profile)}
}

func drawSpell(r *rand.Rand, profile string) sickness {
	spell := span(r, 100*time.Millisecond, run[profile]/8).Round(10 * time.Millisecond)
	return sickness{flush: seconds(r, limitFlush, time.Millisecond, time.Second), spell: spell, period: drawPeriod(r, spell, profile)}
}

func drawIOPS(r *rand.Rand, profile string) sickness {
	limit := 110. // an election storm's
	if profile == syncAlways {
		limit = 500
	}
	return sickness{iops: math.Round(min(max(around(r, limit), 30), 10_000))}
}

func drawBandwidth(r *rand.Rand, _ string) sickness {
	return sickness{bandwidth: math.Round(min(max(around(r, 10), 2), 200)), cache: pick(r, 0, 50+r.IntN(450))}
}

func drawRead(r *rand.Rand, _ string) sickness {
	return sickness{read: seconds(r, 100*time.Millisecond, time.Millisecond, 500*time.Millisecond)}
}

// drawCredit draws one that each profile spends in its first seconds.
func drawCredit(r *rand.Rand, profile string) sickness {
	s := pick(r, drawFlush, drawIOPS)(r, profile)
	s.credit = 200 + r.IntN(1800)
	return s
}

// lostBands are the shares of the CPUs by which answers are told apart, each up to the next.
var lostBands = []float64{0, .1, .2, .5, .8, 1.01}

// drawnTable is the one in docs/accuracy.md, with the wrong answers below it.
func drawnTable(answers []tried) string {
	var out, again strings.Builder
	out.WriteString("| CPU lost | runs | right | undecided | wrong | wrong at most (97.5 %) | cause right | seconds a run |\n|---|--:|--:|--:|--:|--:|--:|--:|\n")
	var all tally
	for i, low := range lostBands[:len(lostBands)-1] {
		var band tally
		for _, one := range answers {
			if one.Seed == 0 || one.Lost < low || one.Lost >= lostBands[i+1] {
				continue
			}
			row := truth{want: one.Want, cause: one.Cause}
			wrong := band.wrong
			band.add(row, one)
			all.add(row, one)
			if band.wrong > wrong {
				fmt.Fprintf(&again, "SEEDS=%d scripts/accuracy.sh again.jsonl  # %s, %s: %s, right is %v %s\n", one.Seed, one.Volume, one.Profile, one.Status, one.Want, one.Broken)
			}
		}
		out.WriteString(band.drawnLine(fmt.Sprintf("%.0f to %.0f %%", 100*low, 100*min(1, lostBands[i+1]))))
	}
	out.WriteString(all.drawnLine("all"))
	fmt.Fprintf(&out, "\nOf the answers that decide, false fails: %s; false passes: %s.\n", all.fails, all.passes)
	return out.String() + cmp.Or(again.String(), "None was wrong.\n")
}

// drawnLine has no column for limits and words: a drawn row asks for a verdict and a cause.
func (c tally) drawnLine(lost string) string {
	if c.runs == 0 {
		return ""
	}
	return fmt.Sprintf("| %s | %d | %d | %d | %d | %s | %s | %.0f |\n", lost,
		c.runs, c.right+c.partly, c.open, c.wrong, c.atMost(), c.causesRight(), c.seconds/float64(c.runs))
}
