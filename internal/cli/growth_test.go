package cli

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/report/planreport"
	"storebench/internal/results/capacity"
)

const clusterWorkload = "--rate 5k --streams 40 --consumers 400 --stream-config max_age=3d"

func requirementsOf(t *testing.T, flags string) (r planreport.Requirements) {
	t.Helper()
	if err := json.Unmarshal([]byte(requirementsText(t, flags+" -o json")), &r); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestServersSizeTheBusiestServer(t *testing.T) {
	alone := requirementsOf(t, clusterWorkload)
	if alone.ServerLoss != nil || alone.Forecast != nil {
		t.Errorf("without flags, the cluster is %+v and the forecast %+v", alone.ServerLoss, alone.Forecast)
	}
	if three := requirementsOf(t, clusterWorkload+" --servers 3"); three.Amounts() != alone.Amounts() {
		t.Errorf("each of 3 servers needs %+v, want all of %+v", three.Amounts(), alone.Amounts())
	}
	five := requirementsOf(t, clusterWorkload+" --servers 5")
	if fraction := five.Size.Required / alone.Size.Required; math.Abs(fraction-0.6) > 0.01 {
		t.Errorf("each of 5 servers needs %.2f of the space, want 3/5", fraction)
	}

	text, err := executeRoot(t, strings.Fields("profiles show raft --servers 5 "+clusterWorkload)...)
	if err != nil {
		t.Fatal(err)
	}
	profile := tempFile(t, "cluster.yaml", text)
	if saved := requirementsOf(t, "--profile "+profile); saved.Amounts() != five.Amounts() {
		t.Errorf("the saved profile needs %+v, and its flags %+v", saved.Amounts(), five.Amounts())
	}
}

func TestGrowthSizesForTheEndOfThePeriod(t *testing.T) {
	today := requirementsOf(t, clusterWorkload+" --servers 5")
	grown := requirementsOf(t, clusterWorkload+" --servers 5 --growth 8%")
	months := grown.Forecast.ByMonth
	if len(months) != 13 || months[0].Amounts != today.Amounts() || months[12].Amounts != grown.Amounts() {
		t.Errorf("the months are %+v, want 13 from %+v to %+v", months, today.Amounts(), grown.Amounts())
	}
	if grown.ServerLoss.OneDown.Amounts != grown.Amounts() || months[0].Rate != 5000 {
		t.Errorf("one down: %+v, and month 0: %+v", grown.ServerLoss.OneDown, months[0])
	}
}

func TestGivenVolumeRunsOut(t *testing.T) {
	flags := clusterWorkload + " --servers 5 --growth 8% --volume-size 2TiB --volume-type " // 1,143 GiB today
	if got := requirementsOf(t, flags+"gp3-provisioned").Forecast.RunsOut; got == nil || got.Month != 8 || got.Resource != capacity.Space {
		t.Errorf("runs out %+v, want of space in month 8", got)
	}
	// The 240 consumers of a server save their state 2,400 times per second. gp3 has 3,000 IOPS, and lacks only the margin. st1 has 500.
	for volumeType, want := range map[string]int{"gp3": command.ExitPass, "st1": command.ExitFail} {
		if r, code := planWith(t, flags+volumeType); code != want || r.Volume.IOPS >= r.Forecast.ByMonth[0].IOPS {
			t.Errorf("%s has %v IOPS and exits %d, want %d and less than %v", volumeType, r.Volume.IOPS, code, want, r.Forecast.ByMonth[0].IOPS)
		}
	}
}

func TestOldServersGetTheSmallestSemaphore(t *testing.T) {
	if got := requirementsOf(t, "--server-version 2.12.4").Workload.Server.Semaphore; got != 4 {
		t.Errorf("a semaphore of %d, want 4 on any machine", got)
	}
}

func TestGrowthAndServersAreRefused(t *testing.T) {
	for args, want := range map[string]string{
		"plan --requirements --growth 8":                   "such as 8%",
		"plan --requirements --months 6":                   "needs --growth",
		"plan --requirements --growth 100% --months 24":    "is per month",
		"plan --requirements --servers 2":                  "need at least 3 servers",
		"plan --requirements --volume-type gp3":            "needs --volume-size",
		"check nats://127.0.0.1:1 --servers 5":             "places the streams itself",
		"plan --requirements --servers 5 --streams 100001": "up to 100,000 streams",
	} {
		_, err := executeRoot(t, strings.Fields(args)...)
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a usage error with %q", args, err, want)
		}
	}
}

// BenchmarkClusterRequirements plans 10,000 streams that all differ, on 15 servers and for 36 months.
func BenchmarkClusterRequirements(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 1))
	var text strings.Builder
	text.WriteString("name: large\nextends: raft\nworkload:\n  streams:\n")
	for i := range 10_000 {
		fmt.Fprintf(&text, "  - {name: s%d, rate: %.1f, size: %d, replicas: %d, config: {max_age: %dh}, consumers: [{count: %d}]}\n",
			i, 0.1+math.Exp(random.NormFloat64()), 100+random.IntN(4000), 1+2*random.IntN(2), 1+random.IntN(100), 1+random.IntN(3))
	}
	profile := tempFile(b, "large.yaml", text.String())
	for b.Loop() {
		_, err := executeRoot(b, "plan", "--requirements", "--profile", profile, "--servers", "15", "--growth", "3%", "--months", "36")
		if err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkLargestCluster plans the most streams on the most servers, for 36 months.
func BenchmarkLargestCluster(b *testing.B) {
	const flags = "plan --requirements --streams 100000 --consumers 200000 --rate 100k --stream-config max_age=1d " +
		"--servers 50 --growth 3% --months 36"
	for b.Loop() {
		if _, err := executeRoot(b, strings.Fields(flags)...); err != nil {
			b.Fatal(err)
		}
	}
}
