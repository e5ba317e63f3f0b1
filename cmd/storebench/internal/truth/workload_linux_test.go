package truth

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/measure"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// scripts/workload.sh sets these.
var (
	workloadFile = flag.String("workload", "", "hold plan against real clusters, keep the answers in this file, and go on where it ends")
	workloadRuns = flag.Int("workload-runs", 1, "answers a row, of plan and of the cluster")
	workloadSeed = flag.Uint64("workload-seed", 0, "for the needs: draw eight workloads, in place of the chosen ones")
)

// workload is what clients do to a cluster, and the volumes of its servers.
type workload struct {
	sync                                     string
	rate, size, streams, consumers, replicas int
	fs, fault                                string
}

// publishers is how many there are, each of which waits for its acknowledgement.
const publishers = 64

func (w workload) flags() []string {
	return strings.Fields(fmt.Sprintf("--rate %d --size %d --streams %d --consumers %d --replicas %d", w.rate, w.size, w.streams, w.consumers, w.replicas))
}

func (w workload) String() string {
	if w.fault != "" {
		return strings.TrimSuffix(fmt.Sprintf("%s, R%d, %s, %s", w.sync, w.replicas, strings.ReplaceAll(w.fault, "/s", "ps"), w.fs), ", ext4")
	}
	return fmt.Sprintf("%s, R%d, %d × %v, %d streams, %d consumers, %s", w.sync, w.replicas, w.rate, measure.Size(w.size), w.streams, w.consumers, w.fs)
}

// rateRows have volumes that set the rate. In the default mode that takes large messages: 8,000 bytes
// still go into a Raft log as they are (compressThreshold in jetstream_cluster.go). The probe was worked on with all but the last three.
func rateRows() (rows []workload) {
	for _, replicas := range []int{1, 3} {
		for _, fault := range []string{"flush 5ms", "flush 20ms", "iops 400 after 400"} {
			rows = append(rows, workload{"always", 200, 1 << 10, 4, 0, replicas, "ext4", fault})
		}
		for _, fault := range []string{"bandwidth 5MB/s", "bandwidth 10MB/s", "iops 40 per 256KiB"} {
			rows = append(rows, workload{"default", 50, 8000, 4, 0, replicas, "ext4", fault})
		}
	}
	return append(rows,
		workload{"always", 100, 4 << 10, 2, 0, 1, "xfs", "flush 8ms"},
		workload{"always", 100, 512, 2, 0, 3, "xfs", "flush 10ms"},
		workload{"default", 50, 6000, 2, 0, 1, "xfs", "bandwidth 8MB/s"},
		workload{"default", 50, 7000, 8, 0, 3, "xfs", "bandwidth 7MB/s"},

		workload{"default", 50, 4000, 1, 0, 1, "ext4", "bandwidth 6MB/s"},
		workload{"default", 50, 7500, 8, 0, 1, "xfs", "iops 50 per 256KiB"},
		workload{"always", 50, 2 << 10, 8, 0, 3, "ext4", "flush 12ms"},
	)
}

// needsRows are on healthy volumes. The probe was worked on with the first nine.
var needsRows = []workload{
	{"default", 1000, 1 << 10, 4, 43, 3, "ext4", ""},
	{"default", 1000, 1 << 10, 4, 4, 3, "ext4", ""},
	{"default", 200, 16 << 10, 4, 2, 3, "ext4", ""},
	{"default", 500, 1 << 10, 16, 8, 3, "ext4", ""},
	{"default", 1000, 256, 2, 1, 1, "ext4", ""},
	{"always", 200, 1 << 10, 4, 4, 3, "ext4", ""},
	{"always", 200, 1 << 10, 4, 0, 1, "ext4", ""},
	{"always", 50, 16 << 10, 8, 4, 3, "ext4", ""},
	{"always", 400, 256, 1, 2, 3, "ext4", ""},

	{"default", 300, 2 << 10, 6, 24, 3, "ext4", ""},
	{"default", 1500, 512, 3, 3, 3, "xfs", ""},
	{"default", 100, 4 << 10, 10, 30, 1, "xfs", ""},
	{"default", 600, 4 << 10, 2, 6, 3, "ext4", ""},
	{"always", 100, 2 << 10, 5, 10, 3, "xfs", ""},
	{"always", 60, 512, 3, 12, 3, "ext4", ""},
	{"always", 300, 4 << 10, 2, 4, 1, "ext4", ""},
	{"always", 150, 1 << 10, 6, 0, 3, "xfs", ""},
}

// drawnNeeds are two workloads for each sync mode and file system, none more than two CPUs and a volume of 2 GiB carry.
func drawnNeeds(seed uint64) (rows []workload) {
	dice := rand.New(rand.NewPCG(seed, 1))
	between := func(low, high float64) int { return int(low * math.Pow(high/low, dice.Float64())) }
	for len(rows) < 8 {
		w := workload{sync: "default", fs: []string{"ext4", "xfs"}[len(rows)/2%2], rate: between(100, 2000), replicas: []int{1, 3, 3}[dice.IntN(3)]}
		delivered := 3000 // messages a second, at most
		if len(rows)%2 == 1 {
			w.sync, w.rate, delivered = "always", between(30, 300), 300
		}
		w.size, w.streams, w.consumers = 256<<dice.IntN(7), between(1, 17), between(1, 50)-1
		if w.rate*w.size <= 3e6 && w.rate*w.consumers/w.streams <= delivered {
			rows = append(rows, w)
		}
	}
	return rows
}

// waitsRows have fewer operations a second than their consumers ask for, or just enough; or slow flushes, for which states wait.
func waitsRows() (rows []workload) {
	for _, iops := range []int{100, 150, 200, 300, 500} {
		rows = append(rows, workload{"default", 1000, 1 << 10, 4, 43, 3, "ext4", fmt.Sprint("iops ", iops)})
	}
	return append(rows, workload{"always", 200, 1 << 10, 4, 43, 3, "ext4", "flush 30ms"})
}

// TestWorkloadRate holds the most messages a second that plan tells of one volume, and their p99 in seconds, against
// a real cluster with each server on such a volume.
func TestWorkloadRate(t *testing.T) {
	holdAgainst(t, rateRows(), [2]string{"messages/s", "p99, s"}, func(t *testing.T, w workload) [2]float64 {
		most := w.plan(t, append(w.flags(), "--dimension", "rate", "--duration", "2m", "--publishers", fmt.Sprint(publishers))...).Verdict.Saturation
		if most == nil {
			t.Fatal("no rate is told")
		}
		return [2]float64{most.Rate, most.P99}
	}, realRate)
}

// TestWorkloadNeeds holds the writes and MB a second that plan --requirements tells against the counters of the
// device below a server of a real cluster.
func TestWorkloadNeeds(t *testing.T) {
	rows := needsRows
	if *workloadSeed > 0 {
		rows = drawnNeeds(*workloadSeed)
	}
	holdAgainst(t, rows, [2]string{"writes/s", "MB/s"}, func(t *testing.T, w workload) [2]float64 {
		needs := w.plan(t, append(w.flags(), "--requirements")...).Verdict.Needs
		if needs == nil || needs.Always == nil {
			t.Fatal("no need is told")
		}
		return [2]float64{needs.Always.Writes, needs.Always.Bytes / 1e6}
	}, realNeeds)
}

// TestWorkloadWaits holds how long check finds a consumer's state to take against the waits of a real cluster's
// publishers. The limits on that step come from it.
func TestWorkloadWaits(t *testing.T) {
	holdAgainst(t, waitsRows(), [2]string{"p50, s", "longest, s"}, func(t *testing.T, w workload) [2]float64 {
		doc := filepath.Join(t.TempDir(), "check.json")
		o := programtest.Run(t, append([]string{"check", w.volume(t).Path(), "--probe", "consumer-state", "--duration", "30s", "--sync", w.sync, "-o", "brief", "-o", "json=" + doc}, w.flags()...)...)
		t.Log(o.Stdout)
		run := programtest.Document(t, doc)
		states := measure.MergedRounds(run.Step("consumer-state").Measurements[0].Rounds)
		return [2]float64{states.Quantile(0.5), states.Max()}
	}, realWaits)
}

// plan runs that command on a volume of the workload.
func (w workload) plan(t *testing.T, args ...string) programtest.Judged {
	doc := filepath.Join(t.TempDir(), "plan.json")
	o := programtest.Run(t, append([]string{"plan", w.volume(t).Path(), "--sync", w.sync, "-o", "brief", "-o", "json=" + doc}, args...)...)
	t.Logf("after %.0f s:\n%s%s", o.Took.Seconds(), o.Stderr, o.Stdout)
	return programtest.Document(t, doc)
}

// volume makes one. In the default mode the kernel keeps gigabytes before it has a server wait for a slow volume.
// Here it may keep 16 MiB, so that minutes show what hours do.
func (w workload) volume(t *testing.T) *slowvolume.Block {
	config := slowvolume.BlockConfig{FS: w.fs, Size: 2 << 30}
	if w.fault != "" {
		config.Faults = slowtest.Faults(t, w.fault)
	}
	volume := slowtest.Block(t, config)
	if w.fault != "" && w.sync == "default" {
		set := func(name, value string) {
			must(t, os.WriteFile(filepath.Join("/sys/block", filepath.Base(volume.Device()), "bdi", name), []byte(value), 0))
		}
		t.Cleanup(func() { set("max_ratio", "100"); set("strict_limit", "0") }) // a loop device keeps them for its next user
		set("max_bytes", fmt.Sprint(16<<20))
		set("strict_limit", "1")
	}
	return volume
}

// figures are one answer as the file keeps it, a line each.
type figures struct {
	Row    string     `json:"row"`
	By     string     `json:"by"` // told or real
	Values [2]float64 `json:"values"`
	Busy   float64    `json:"cpu_busy"` // share of the CPUs, with all that ran meanwhile
}

// holdAgainst asks both sides about each row until the file has enough answers. It judges nothing: the
// table that it prints does.
func holdAgainst(t *testing.T, rows []workload, names [2]string, told, real func(*testing.T, workload) [2]float64) {
	if *workloadFile == "" {
		t.Skip("it takes an hour: scripts/workload.sh runs it")
	}
	for _, w := range rows {
		for by, ask := range map[string]func(*testing.T, workload) [2]float64{"told": told, "real": real} {
			for range *workloadRuns - len(kept(t, w, by, 0)) {
				t.Run(by+" "+w.String(), func(t *testing.T) {
					t.Parallel()
					machine := measure.StartContext(nil)
					values := ask(t, w)
					must(t, keep(*workloadFile, figures{w.String(), by, values, machine.Stop().CPU.Busy}))
				})
			}
		}
	}
	t.Cleanup(func() {
		fmt.Printf("| workload | %s: told | real | told over real | %s: told | real | told over real |\n|---|--:|--:|--:|--:|--:|--:|\n", names[0], names[1])
		for _, w := range rows {
			fmt.Printf("| %v |", w)
			for i := range names {
				told, real := kept(t, w, "told", i), kept(t, w, "real", i)
				ratio := ""
				if len(told) > 0 && len(real) > 0 {
					ratio = fmt.Sprintf("%.2f", measure.Median(told)/measure.Median(real))
				}
				fmt.Printf(" %s | %s | %s |", listed(told), listed(real), ratio)
			}
			fmt.Println()
		}
	})
}

// kept is one of the two figures of each answer that the file has.
func kept(t *testing.T, w workload, by string, figure int) (values []float64) {
	all, err := readAnswers[figures](*workloadFile)
	must(t, err)
	for _, one := range all {
		if one.Row == w.String() && one.By == by {
			values = append(values, one.Values[figure])
		}
	}
	return values
}

func listed(values []float64) string {
	var words []string
	for _, x := range values {
		words = append(words, measure.Number(x))
	}
	return strings.Join(words, "; ")
}
