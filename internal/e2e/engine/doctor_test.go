//go:build e2e && linux

package engine_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"storebench/internal/doctor"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/sys/volume"
	"storebench/internal/testutil/clitest"
)

// doctorReport is the part of the output of doctor --json -v that these tests read.
type doctorReport struct {
	diagnosis.Report
	Details struct{ Machine doctor.MachineFacts }
}

func parseDoctorReport(t *testing.T, text string) (r doctorReport) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return r
}

func TestDoctorOnHungFUSE(t *testing.T) {
	t.Parallel()
	v := newFUSEVolume(t)
	got := parseDoctorReport(t, clitest.Run(t, "doctor", v.Path(), "--json", "-v").Stdout).Details.Machine.Volume
	if got.MountPoint != v.Path() || !strings.HasPrefix(got.FileSystem, "fuse") {
		t.Errorf("volume = %+v, want FUSE mounted at %s", got, v.Path())
	}
	hang(t, v)
	o := clitest.Run(t, "doctor", v.Path(), "--json", "-v")
	expect(t, o, 3)
	if r := parseDoctorReport(t, o.Stdout); !r.Details.Machine.Volume.Unresponsive || r.Storage != diagnosis.Yes || r.Kind != diagnosis.Slow {
		t.Error(o.Stdout)
	}
}

// The CPU time of the processes and kernel threads that serve a volume is attributed to the volume.
func TestVolumeServers(t *testing.T) {
	facts, err := volume.Inspect(clitest.NewVolume(t))
	must(t, err)
	if processes, threads := volume.Daemons(facts); len(processes) != 1 || !slices.Contains(threads, facts.Device.Name) {
		t.Errorf("processes %v and threads %v, want one process and the threads of %s", processes, threads, facts.Device.Name)
	}
	run := runCheck(t, newFUSEVolume(t, "fsync cpu 100ms").Path(), "--profile", writeProfile(t, shortFsync))
	run.requireCompleted()
	for i, r := range run.result().Rounds {
		if cpu := r.System.CPU; cpu.Volume == 0 {
			t.Errorf("round %d: no CPU time is attributed to the volume: %+v", i+1, cpu)
		}
	}
}
