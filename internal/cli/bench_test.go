package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
	"storebench/internal/testutil/runtest"
)

// Each flag is rejected unless it affects a selected probe.
func TestBenchFlagsNeedAProbe(t *testing.T) {
	t.Parallel()
	const (
		clusters  = " cluster catchup"
		workloads = " workload failover" + clusters
		stores    = " block-write write-full-state write-full-state-stall"
		semaphore = "last-checksum vote-write" + stores + workloads
	)
	affected := map[string]string{
		"concurrency=4":  "fsync fdatasync last-checksum vote-write" + stores,
		"size=512":       "fsync fdatasync" + stores + workloads,
		"cipher=aes":     "last-checksum" + stores + workloads,
		"io-semaphore=4": semaphore, "server-version=2.12": semaphore,
		"sync=always": stores + workloads, "compression=s2": stores + workloads,
		"nats-server=x": clusters, "memory-dir=x": clusters,
	}
	for flag := range strings.FieldsSeq("profile=quick kind=kv stream-config=max_msgs=1 " +
		"consumer-config=ack_policy=all rate=1 streams=1 consumers=1 fanout=1 replicas=1 " +
		"stored=1GB keys=1 erase-rate=1 atomic-batch=2") {
		affected[flag] = workloads
	}
	for flag := range strings.FieldsSeq("profile=quick kind=kv stream-config=max_msgs=1") {
		affected[flag] += " last-checksum write-full-state"
	}
	for flag := range strings.FieldsSeq("streams=1 consumers=1 fanout=1 keys=1") {
		affected[flag] += " write-full-state"
	}
	tested := strings.Fields("probe rounds duration min-free label output json histogram quiet verbose help-all")
	all, byDefault := engine.BenchProbes()
	for flag, probes := range affected {
		name, _, _ := strings.Cut(flag, "=")
		tested = append(tested, name)
		isAffected := func(probe string) bool { return slices.Contains(strings.Fields(probes), probe) }
		for _, selected := range append([]string{"", "fsync,cluster"}, all...) {
			args, running := []string{"bench", "--" + flag}, byDefault
			if selected != "" {
				args, running = append(args, "--probe", selected), strings.Split(selected, ",")
			}
			want := "--" + name + " has no effect"
			if slices.ContainsFunc(running, isAffected) {
				want = "missing DIR"
			}
			_, err := executeRoot(t, args...)
			if command.ExitCode(err) != command.ExitUsage || !strings.Contains(command.ErrorText(err), want) {
				t.Errorf("%q: got %v, want a usage error with %q", args, err, want)
			}
		}
	}
	newBench().Flags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(tested, f.Name) {
			t.Errorf("--%s is not listed here with the probes that it affects", f.Name)
		}
	})
}

func TestBenchExitCode(t *testing.T) {
	for _, test := range []struct {
		incident results.IncidentKind
		rates    []float64
		want     int
	}{
		{"", []float64{100}, command.ExitPass},
		{results.Aborted, []float64{0}, command.ExitPass},
		{"", nil, command.ExitTool},
		{results.ToolError, []float64{100}, command.ExitTool},
		{results.Full, []float64{100}, command.ExitTool},
		{results.Stalled, []float64{100}, command.ExitFail},
		{results.VolumeError, nil, command.ExitFail},
		{results.Corruption, nil, command.ExitFail},
		{results.Interrupted, []float64{100}, command.ExitInterrupted},
	} {
		bench := runtest.Bench([]results.Settings{{Concurrency: 1}},
			func(results.Settings) []float64 { return test.rates })
		if test.incident != "" {
			bench.Incidents = []results.Incident{{Kind: test.incident}}
		}
		got := command.ExitCode(new(command.Outputs).ExitError(savedreport.Of(results.File{Bench: bench})))
		if got != test.want {
			t.Errorf("incident %q, rounds %v: exit code %d, want %d", test.incident, test.rates, got, test.want)
		}
	}
}
