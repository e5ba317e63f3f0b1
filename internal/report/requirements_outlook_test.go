package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/planreport"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

var growthOfAYear = results.Growth{PerMonth: 0.08, Months: 12}

// clusterRequirements returns the requirements of the sample cluster on five servers, after change.
func clusterRequirements(t *testing.T, growth results.Growth, volume capacity.GivenVolume, change func(*workload.Workload)) planreport.Requirements {
	t.Helper()
	p, err := profiles.Load("../../docs/samples/cluster.yaml")
	if err != nil {
		t.Fatal(err)
	}
	w := p.Workload
	w.Servers = 5
	w.Server.Semaphore = 4096
	w.AssumeMemory(16 << 30)
	change(&w)
	w = w.At(workload.Scenario{})
	thresholds := slices.DeleteFunc(p.Thresholds, func(t profiles.Threshold) bool { return !t.When.Holds(w) })
	r, err := planreport.NewRequirements(capacity.Request{
		Workload: w, Thresholds: thresholds, Growth: growth, Volume: volume,
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func unchanged(*workload.Workload) {}

func givenVolume(t *testing.T, typeName string, size units.Size) capacity.GivenVolume {
	t.Helper()
	found, err := volumetype.Find(typeName)
	if err != nil {
		t.Fatal(err)
	}
	return capacity.GivenVolume{Type: found, Size: size}
}

func TestRequirementsOfAGrowingCluster(t *testing.T) {
	r := clusterRequirements(t, growthOfAYear, capacity.GivenVolume{}, unchanged)
	checkFormats(t, "requirements-cluster", r.Report(), []string{"text", "markdown", "html", "json", "csv"})

	space := planreport.GrowthChart(r.Forecast, "volume").Series[0]
	first, last := *space.Y[0], *space.Y[len(space.Y)-1]
	if len(space.Y) != 13 || first > 0.4 || first < 0.39 || last != 1 {
		t.Errorf("the space has %d points from %v to %v, want 13 from 1/1.08^12 to 1", len(space.Y), first, last)
	}
}

func TestAnswersOnAGivenVolume(t *testing.T) {
	unbounded := func(w *workload.Workload) { w.Streams[0].Config.MaxAge = 0 }
	smallSemaphore := func(w *workload.Workload) { w.Server.Semaphore = 16 }
	limited := func(w *workload.Workload) { w.Server.MaxFileStore = 4 << 40 }
	limitedAccount := func(w *workload.Workload) { w.Accounts = []workload.Account{{Name: "APP", MaxFile: 12 << 40}} }
	// Each server stores terabytes, so a start after a crash takes hours, which is a warning on any volume.
	var all strings.Builder
	for _, tt := range []struct {
		name     string
		volume   capacity.GivenVolume
		change   func(*workload.Workload)
		want     results.Status
		resource capacity.Resource
	}{
		{"large enough", givenVolume(t, "gp2", 11<<40), unchanged, results.Warn, capacity.Space},
		{"only a size", capacity.GivenVolume{Size: 11 << 40}, unchanged, results.Warn, capacity.Space},
		{"too small later", givenVolume(t, "gp3-provisioned", 6<<40), unchanged, results.Warn, capacity.Space},
		{"too slow today", givenVolume(t, "gp3", 11<<40), unchanged, results.Fail, capacity.IOPS},
		{"max_file_store", givenVolume(t, "gp2", 11<<40), limited, results.Warn, capacity.StorageLimit},
		{"max_file", givenVolume(t, "gp2", 11<<40), limitedAccount, results.Warn, capacity.StorageLimit},
		{"unknown size", capacity.GivenVolume{Size: 11 << 40}, unbounded, results.Warn, capacity.Space},
		{"unknown latency", givenVolume(t, "premium-ssd-v2-provisioned", 11<<40), smallSemaphore, results.Inconclusive, capacity.Space},
	} {
		r := clusterRequirements(t, growthOfAYear, tt.volume, tt.change)
		if got := r.Status; got != tt.want || r.Forecast.RunsOut.Resource != tt.resource {
			t.Errorf("%s: %v, and runs out %+v; want %v and %s", tt.name, got, r.Forecast.RunsOut, tt.want, tt.resource)
		}
		answer := r.Report().Answer
		fmt.Fprintf(&all, "-- %s --\n%s %s\n%s\n", tt.name, answer[0].Name, answer[0].Value, valueOf(answer, "Growth"))
	}
	compareGolden(t, "answers-given-volume.txt", all.String())
}

func TestReplacementUsesTheGivenVolume(t *testing.T) {
	r := clusterRequirements(t, results.Growth{}, givenVolume(t, "gp2", 11<<40), unchanged)
	const gp2Throughput = 250 << 20
	if rate := r.Recovery.Replacement.Bytes / r.Recovery.Replacement.Seconds; rate > gp2Throughput || rate < 0.7*gp2Throughput {
		t.Errorf("a copy at %.0f bytes/s, want what the load leaves of %d", rate, gp2Throughput)
	}
}

func TestStreamsOfUnknownSizeHaveNoReplacementTime(t *testing.T) {
	r := clusterRequirements(t, results.Growth{}, capacity.GivenVolume{}, func(w *workload.Workload) { w.Streams[0].Config.MaxAge = 0 })
	if got := r.Recovery.Replacement; got.SizeKnown {
		t.Errorf("a replacement is %+v, want one of unknown size", got)
	}
	checkContains(t, valueOf(r.Report().Answer, "Replace"), "for big streams")
}

func TestRemovalIsNamedIfItTakesMore(t *testing.T) {
	down := capacity.ServerState{Streams: 7, Amounts: capacity.Amounts{IOPS: 100, Throughput: 1e6, Size: 1 << 30}}
	removed := down
	removed.Size *= 2
	checkContains(t, checkreport.DescribeServerLoss(&capacity.ServerLoss{OneDown: down, OneRemoved: removed}), "2 GiB")
}

// The requirements of a cluster fit a screen, and keep what changes the decision.
func TestRequirementsFitAScreen(t *testing.T) {
	limited := func(w *workload.Workload) { w.Server.MaxFileStore = 4 << 40 }
	unbounded := func(w *workload.Workload) { w.Streams[0].Config.MaxAge = 0 }
	oldServer := func(w *workload.Workload) {
		w.Server.Version = "2.11.4"
		w.Server.FixedSemaphore = true
		w.Server.Semaphore = 4
	}
	manyGroups := func(w *workload.Workload) {
		for i := range 40 {
			g := w.Streams[0]
			g.Name = fmt.Sprint("group", i)
			g.Rate = float64(10 + i)
			g.Count = 1
			g.Consumers = nil
			w.Streams = append(w.Streams, g)
		}
	}
	var none capacity.GivenVolume
	for _, tt := range []struct {
		name   string
		growth results.Growth
		volume capacity.GivenVolume
		change func(*workload.Workload)
		want   []string
	}{
		{"constant", results.Growth{}, none, unchanged, []string{"up to 20 streams", "after a crash", "Usable", "Required", "worst placement"}},
		{"growing", growthOfAYear, none, unchanged, []string{"each server, today", "FAIL from month 13", "with one server removed"}},
		{"a limit", growthOfAYear, none, limited, []string{"WARN from month 5", "aise max_file_store to at least 7408GiB"}},
		{"an unknown size", growthOfAYear, none, unbounded, []string{"streams of unknown size", "the size of events"}},
		{"an old server", growthOfAYear, none, oldServer, []string{"defaults of 2.11.4", "median fsync"}},
		{"many groups", growthOfAYear, none, manyGroups, []string{"Required"}},
		{"a volume", growthOfAYear, givenVolume(t, "gp2", 11<<40), unchanged, []string{"you can use this gp2 volume", "11,264"}},
		{"a volume and a limit", growthOfAYear, givenVolume(t, "gp3", 6<<40), limited, []string{"too few IOPS", "aise max_file_store"}},
		{"a volume and an unknown size", growthOfAYear, givenVolume(t, "gp2", 11<<40), unbounded, []string{"streams of unknown size are not counted"}},
	} {
		r := clusterRequirements(t, tt.growth, tt.volume, tt.change).Report()
		checkFitsScreen(t, tt.name, r, tt.want...)
		if text := output(t, r, "text"); strings.Contains(text, "TiB") {
			t.Errorf("%s has sizes in both GiB and TiB:\n%s", tt.name, text)
		}
	}
}

func TestRequirementsCountTheAssumptionsThatDoNotFit(t *testing.T) {
	r := clusterRequirements(t, growthOfAYear, capacity.GivenVolume{}, unchanged)
	for i := range 10 {
		r.Assume(fmt.Sprint("assumption ", i))
	}
	checkFitsScreen(t, "the report", r.Report(), "Assumption 9", "more of the assumptions")
	checkContains(t, outputWith(t, r.Report(), "text", everything), "assumption 0", "wbt_lat_usec")
}
