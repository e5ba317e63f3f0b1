//go:build e2e && linux

package cli

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/cgrouptest"
	"storebench/internal/testutil/clitest"
	"storebench/internal/testutil/volumetest"
)

var causesDir = flag.String("causes", "", "run TestRehearsalCauses, which takes 20 minutes, and keep its results in this directory")

// replacedHost stands for the host whose server the rehearsal has replaced.
const replacedHost = -1

// causeCase gives one host of a rehearsal too little of a resource.
type causeCase struct {
	name      string
	resource  evaluate.BottleneckResource
	host      int
	bandwidth string  // of its volume
	cpus      float64 // its quota
	flags     string
}

// causeLoads need much of one resource, and little of the others.
var causeLoads = map[evaluate.BottleneckResource]string{
	evaluate.VolumeBottleneck:  "--streams 16 --consumers 16 --rate 16 --size 128KiB --stored 480MB",
	evaluate.NetworkBottleneck: "--streams 3 --consumers 3 --rate 96 --size 128KiB --stored 90MB",
	evaluate.CPUBottleneck:     "--streams 6 --consumers 6 --rate 600 --size 1KiB --stored 30MB",
	evaluate.MemoryBottleneck:  "--streams 4 --consumers 4 --rate 8 --size 64KiB --stored 1GB",
}

var causeCases = []causeCase{
	{name: "volume-0", resource: evaluate.VolumeBottleneck, host: 0, bandwidth: "20MB/s"},
	{name: "volume-2", resource: evaluate.VolumeBottleneck, host: 2, bandwidth: "30MB/s"},
	{name: "link-1", resource: evaluate.NetworkBottleneck, host: 1},
	{name: "link-2", resource: evaluate.NetworkBottleneck, host: 2},
	{name: "cpus-0", resource: evaluate.CPUBottleneck, host: 0, cpus: 0.05},
	{name: "cpus-1", resource: evaluate.CPUBottleneck, host: 1, cpus: 0.05},
	{name: "memory-cgroup", resource: evaluate.MemoryBottleneck, host: replacedHost, flags: "--sudo --memory-limit 400MiB"},
	{name: "memory-no-cgroup", resource: evaluate.MemoryBottleneck, host: replacedHost, flags: "--memory-limit 400MiB"},
}

// TestRehearsalCauses is an experiment: it needs a quiet machine, on which nothing but the fault slows the servers down.
func TestRehearsalCauses(t *testing.T) {
	if *causesDir == "" {
		t.Skip("needs -causes DIR")
	}
	for _, c := range causeCases {
		t.Run(c.name, c.run)
	}
}

func (c causeCase) run(t *testing.T) {
	var dirs []string
	for host := range 3 {
		config := faultfs.BlockConfig{Size: 3 << 30, Dir: t.TempDir(), Faults: volumetest.Faults(t, "bandwidth 200MB/s")}
		if host == c.host && c.bandwidth != "" {
			config.Faults = volumetest.Faults(t, "bandwidth "+c.bandwidth)
		}
		dirs = append(dirs, subdirs(t, volumetest.Block(t, config).Path(), "data")...)
	}
	quota, err := cgrouptest.NewCPUQuota(float64(runtime.NumCPU()))
	must(t, err)
	t.Cleanup(func() { must(t, quota.Close()) })
	h := startRehearsalHosts(t, dirs)
	if c.cpus > 0 {
		must(t, os.Chmod(quota.Dir(), 0o755)) // as that of a real host is
		must(t, quota.Add(h.sshds[c.host]))
	}
	if c.resource == evaluate.NetworkBottleneck {
		h.slowDownLink(t, c.host)
	}
	path := filepath.Join(*causesDir, c.name+".json.zst")
	cmd := h.rehearse(t, path, strings.Fields("--duration 8s --sudo=nats "+causeLoads[c.resource]+" "+c.flags)...)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	must(t, cmd.Start())
	if c.resource == evaluate.NetworkBottleneck || c.resource == evaluate.CPUBottleneck {
		h.awaitStreams(t)
		// These faults show in the first phases. The later ones would wait for minutes for a server that cannot catch up.
		defer time.AfterFunc(40*time.Second, func() { _ = cmd.Process.Signal(os.Interrupt) }).Stop()
	}
	if c.cpus > 0 { // with so little CPU time, the check would not have ended
		must(t, cgrouptest.SetCPUQuota(quota.Dir(), c.cpus))
	}
	_ = cmd.Wait() // the verdict is not the subject
	h.requireNothingLeft(t)

	run := clitest.ReadResult(t, path).Run
	want := evaluate.Bottleneck{Resource: c.resource, Server: c.host}
	if c.host == replacedHost {
		want.Server = run.Rehearsal.Target
	}
	var causes []evaluate.Bottleneck
	for _, p := range run.Rehearsal.Phases {
		if b := evaluate.JudgePhase(&run, p).Bottleneck; b != nil {
			causes = append(causes, evaluate.Bottleneck{Resource: b.Resource, Server: b.Server})
		}
	}
	if !slices.Equal(slices.Compact(causes), []evaluate.Bottleneck{want}) {
		t.Errorf("the causes are %v, want only %v\n%s", causes, want, &output)
	}
}
