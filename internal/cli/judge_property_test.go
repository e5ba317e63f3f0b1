package cli

// These properties guard that every command gives one load on one volume the same answer. They use only the command line
// and its JSON, on generated result files.

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// generatedCluster is a workload on a volume, with what a check gets to see of that.
type generatedCluster struct {
	Streams, Consumers, Replicas int
	Rate                         float64
	Size                         units.Size
	// Stored is 0 if the size of the streams is unknown.
	Stored, Memory, GoMemLimit units.Size

	IOPS, Throughput float64
	VolumeSize       int64
	// Seconds is the length of a saturation. In its first second, the volume also spends Credit seconds of its rate.
	Seconds int
	Credit  float64
	// Driven is the part of the write throughput that the test machine reaches. Below 1, that rate is a lower bound.
	Driven float64
	// Excess is the measured demand as a multiple of the formula's.
	Excess float64
	// SlowWrite is the longest block write. With BusyCPUs, the CPUs explain it.
	SlowWrite time.Duration
	BusyCPUs  bool
}

func generateCluster(seed int) generatedCluster {
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	between := func(low, high float64) float64 { return math.Round(low * math.Pow(high/low, random.Float64())) }
	c := generatedCluster{
		Streams: int(between(1, 60)), Consumers: int(between(1, 200)), Replicas: pick(random, 1, 3, 3, 3),
		Rate: between(10, 4000), Size: pick[units.Size](random, 256, 1<<10, 8<<10),
		Stored: pick[units.Size](random, 0, 1<<30, 4<<30, 30<<30), Memory: pick[units.Size](random, 0, 256<<20, 1<<30, 2<<30, 8<<30),
		IOPS: between(300, 20_000), Throughput: between(30e6, 600e6), VolumeSize: pick[int64](random, 20<<30, 200<<30, 200<<30),
		Seconds: pick(random, 4, 30), Credit: pick(random, 0, 1.0), Driven: pick(random, 1, 1, 1, 0.6), Excess: pick(random, 0.7, 1, 1.3),
		SlowWrite: pick(random, time.Millisecond, time.Millisecond, time.Millisecond, 1500*time.Millisecond, 6*time.Second),
		BusyCPUs:  random.IntN(2) == 0,
	}
	c.GoMemLimit = pick(random, 0, c.Memory*3/4, c.Memory*3/4, 64<<20)
	return c
}

// forEachCluster runs a property on a seeded sample of clusters, and on more of them in CI.
func forEachCluster(t *testing.T, property func(t *testing.T, c generatedCluster)) {
	t.Helper()
	forClusters(t, 10, property)
}

// forClusters is forEachCluster with a size of the sample.
func forClusters(t *testing.T, clusters int, property func(t *testing.T, c generatedCluster)) {
	t.Helper()
	for seed := range cases.Count(clusters, 80) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			c := generateCluster(seed)
			t.Logf("%+v", c)
			property(t, c)
		})
	}
}

func (c generatedCluster) workload(t *testing.T) workload.Workload {
	t.Helper()
	w := workload.Workload{
		Server: workload.Server{Memory: c.Memory, GoMemLimit: c.GoMemLimit},
		Streams: []workload.StreamGroup{{
			Count: c.Streams, Replicas: c.Replicas, Rate: c.Rate, Size: c.Size, Stored: c.Stored,
			Consumers: []workload.ConsumerGroup{{Count: c.Consumers}},
		}},
	}
	w.Normalize()
	if _, err := engine.ResolveServer(&w.Server); err != nil {
		t.Fatal(err)
	}
	return w
}

func (c generatedCluster) saturation(metric metrics.Metric, rate float64) measure.Round {
	windows := slices.Repeat([]float64{rate}, c.Seconds)
	windows[0] += c.Credit * rate
	return runtest.Saturated(metric, windows...)
}

// check returns the path of the result file that a check of c would write, if its latencies were low but for SlowWrite.
func (c generatedCluster) check(t *testing.T) string {
	t.Helper()
	run := runtest.Empty(t)
	run.Workload = c.workload(t)
	run.Profile.Duration = units.Duration(time.Minute)
	run.Thresholds = slices.DeleteFunc(profiles.ForVolume(run.Workload), func(t profiles.Threshold) bool {
		return t.Metric == metrics.FsyncSlowdown // it needs the latencies over time
	})
	run.Volume.SizeBytes = c.VolumeSize
	run.Volume.AvailableBytes = int64(float64(c.VolumeSize)*(1-evaluate.FileSystemFraction)) - evaluate.JournalSize
	run.Volume.Device = system.Device{Name: "disk", Disk: "disk", Kind: "NVMe", QueueDepth: 128, MaxRequest: 1 << 20, ThrottlesWriteback: true}

	fast := runtest.Ops(1000, time.Millisecond)
	demand := run.Workload.Demand()
	load := runtest.Round(
		measure.Value(metrics.Backlog, 0),
		measure.Latency(metrics.BlockWrite, runtest.Distribution(fast, runtest.Ops(1, c.SlowWrite))),
		measure.Value(metrics.DemandDeviceIOPS, c.Excess*demand.WriteIOPS),
		measure.Value(metrics.DemandProcessIOPS, c.Excess*demand.WriteIOPS),
		measure.Value(metrics.DemandWriteThroughput, c.Excess*demand.WriteThroughput),
		measure.Value(metrics.DemandReadThroughput, c.Excess*demand.ReadThroughput))
	load.Elapsed = evaluate.MinLoad.Seconds()
	if c.BusyCPUs {
		load.System.Pressure = &measure.Pressure{CPU: 0.9}
		load.System.CPU = &measure.CPU{Busy: 1}
	}
	others := runtest.Round()
	for _, threshold := range run.Thresholds {
		metric := threshold.Metric
		switch {
		case metric.Is(metrics.Derived), slices.Contains(measure.Rounds{load, others}.Metrics(), metric):
		case metric.Is(metrics.Histogram):
			others.Add(measure.Latency(metric, runtest.Distribution(fast)))
		default:
			others.Add(measure.Value(metric, 1))
		}
	}
	runtest.AddStep(run, "others", others)
	runtest.AddStep(run, "workload", load).Seconds = load.Elapsed
	runtest.AddStep(run, "write-iops", c.saturation(metrics.WriteIOPS, c.IOPS))
	writes := c.saturation(metrics.WriteThroughput, c.Driven*c.Throughput)
	writes.Measurements[0].AtLeast = c.Driven < 1
	step := runtest.AddStep(run, "throughput", writes, c.saturation(metrics.ReadThroughput, c.Throughput))
	step.Rounds = 1
	step.Metrics = append(step.Metrics, metrics.ReplacementWait, metrics.ReplacementTime)

	data, err := report.FileOf(run.Whole()).Encode()
	if err != nil {
		t.Fatal(err)
	}
	return tempFile(t, "run.json", string(data))
}

// judgement is what a command answers.
type judgement struct {
	Verdict  results.Status
	Cause    string
	Fix      string
	ForPass  string `json:"fix_for_pass"`
	Forecast struct {
		ByMonth []struct {
			Rate    float64 `json:"messages_per_second"`
			Verdict *results.Status
		} `json:"by_month"`
	}
	code int
}

func judgementOf(t *testing.T, args ...string) (j judgement) {
	t.Helper()
	out, err := executeRoot(t, append(args, "--json")...)
	var code command.CodeError
	if err != nil && !errors.As(err, &code) {
		t.Fatalf("%v: %v", args, err)
	}
	if err := json.Unmarshal([]byte(out), &j); err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	j.code = int(code)
	return j
}

func TestPlanOfTheSameLoadEqualsTheReport(t *testing.T) {
	forEachCluster(t, func(t *testing.T, c generatedCluster) {
		file := c.check(t)
		checked := judgementOf(t, "report", file, "--fail-on", "warn")
		if same := judgementOf(t, "plan", file, "--fail-on", "warn"); same.Verdict != checked.Verdict || same.code != checked.code {
			t.Errorf("plan says %v with exit code %d (%s), and report says %v with %d", same.Verdict, same.code, same.Cause, checked.Verdict, checked.code)
		}
		for _, factor := range []float64{1.01, 3, 40} {
			more := judgementOf(t, "plan", file, "--rate", fmt.Sprint(math.Ceil(factor*c.Rate)))
			if more.Verdict < checked.Verdict {
				t.Errorf("%g times the load gets %v, and the load itself %v (%s)", factor, more.Verdict, checked.Verdict, checked.Cause)
			}
		}
	})
}

func TestMonthEqualsItsLoad(t *testing.T) {
	forEachCluster(t, func(t *testing.T, c generatedCluster) {
		const months = 3 // in which the load doubles each time
		today := []string{"--rate", fmt.Sprint(c.Rate)}
		later := []string{"--rate", fmt.Sprint(c.Rate * (1 << months))}
		if c.Stored > 0 {
			today = append(today, "--stored", c.Stored.String())
			later = append(later, "--stored", (c.Stored << months).String())
		}
		named := []string{
			"plan", "--requirements", "--volume-type", "gp3", "--volume-size", "200GiB",
			"--streams", fmt.Sprint(c.Streams), "--consumers", fmt.Sprint(c.Consumers), "--replicas", fmt.Sprint(c.Replicas), "--size", c.Size.String(),
		}
		if c.Memory > 0 {
			named = append(named, "--memory-limit", c.Memory.String())
		}
		for _, plan := range [][]string{{"plan", c.check(t)}, named} {
			growing := judgementOf(t, slices.Concat(plan, today, []string{"--growth", "100%", "--months", fmt.Sprint(months), "--fail-on", "warn"})...)
			direct := judgementOf(t, slices.Concat(plan, later, []string{"--fail-on", "warn"})...)
			if direct.code != 0 && growing.code == 0 {
				t.Errorf("%s exits 0 with growth, but %d for the last month (%s)", plan[1], direct.code, direct.Cause)
			}
			if byMonth := growing.Forecast.ByMonth; len(byMonth) > months && byMonth[months].Verdict != nil && *byMonth[months].Verdict != direct.Verdict {
				t.Errorf("%s gives the last month %v, and its load %v (%s)", plan[1], *byMonth[months].Verdict, direct.Verdict, direct.Cause)
			}
		}
	})
}

// following returns c with the volume and the memory that the sentences of a fix ask for, as they are printed.
func (c generatedCluster) following(t *testing.T, fix string) generatedCluster {
	t.Helper()
	fix, _, _ = strings.Cut(fix, " Or ") // the alternatives
	figure := func(pattern string) string {
		if match := regexp.MustCompile(pattern).FindStringSubmatch(fix); match != nil {
			return strings.NewReplacer(",", "", " ", "").Replace(match[1])
		}
		return "0"
	}
	number := func(pattern string) float64 {
		x, err := strconv.ParseFloat(figure(pattern), 64)
		if err != nil {
			t.Fatal(err)
		}
		return x
	}
	size := func(pattern string) (s units.Size) {
		if err := s.UnmarshalText([]byte(figure(pattern))); err != nil {
			t.Fatal(err)
		}
		return s
	}
	c.IOPS = max(c.IOPS, number(`([\d,]+) IOPS`))
	c.Throughput = max(c.Throughput, 1e6*number(`([\d,.]+) MB/s`))
	c.VolumeSize = max(c.VolumeSize, int64(size(`volume with (?:[^.]|\.\d)*?([\d,]+ GiB)`)))
	c.Memory = max(c.Memory, size(`([\d,.]+ [MG]iB) of memory`))
	if goMemLimit := size(`GOMEMLIMIT=(\w+)`); goMemLimit > 0 {
		c.GoMemLimit = goMemLimit
	}
	return c
}

// The next check of a volume may spend credit that this one did not, and measures for longer if a threshold is close.
func TestFixGetsWhatItPromises(t *testing.T) {
	t.Parallel()
	const clusters = 60 // few have both a failure and a warning
	var usable, passing int
	forClusters(t, clusters, func(t *testing.T, c generatedCluster) {
		c.SlowWrite = time.Millisecond // no figure removes that
		c.Seconds = 30
		checked := judgementOf(t, "report", c.check(t))
		recheck := func(fix string) judgement {
			next := c.following(t, fix)
			next.Credit = 1
			if next.Throughput > c.Throughput {
				next.Driven = 1
			}
			return judgementOf(t, "report", next.check(t))
		}

		if checked.Verdict == results.Fail {
			usable++
			if next := recheck(checked.Fix); next.code != 0 {
				t.Errorf("after %q, the check says %v: %s", checked.Fix, next.Verdict, next.Cause)
			}
		}
		if strings.HasPrefix(checked.ForPass, "For a PASS") {
			passing++
			if next := recheck(checked.ForPass); next.Verdict != results.Pass {
				t.Errorf("after %q, the check says %v: %s", checked.ForPass, next.Verdict, next.Cause)
			}
		}
	})
	if usable < 5 || passing < 3 {
		t.Errorf("only %d clusters had a fix for a failure, and %d one for a PASS", usable, passing)
	}
}
