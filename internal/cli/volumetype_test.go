package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

// heavyWorkload needs between 125 and 200 MB/s, which a P30 disk has.
const heavyWorkload = "--rate 10k --size 4KiB --streams 6 --consumers 20 --stream-config max_age=1h"

func TestRequirementsOnAnInstance(t *testing.T) {
	const p30 = " --volume-type premium-ssd --volume-size 1TiB"
	// The load needs 87 MB/s. The thresholds warn from 60% of a limit, and fail from 80%.
	for flags, want := range map[string]results.Status{
		p30:                                          results.Pass,
		p30 + " --instance-type other":               results.Pass,
		p30 + " --instance-type D8s_v5":              results.Pass,
		p30 + " --instance-type M8ms":                results.Warn, // 125 MB/s
		" --instance-type M8ms":                      results.Warn,
		" --instance-type m6i.large":                 results.Fail, // 81 MB/s
		" --instance-type n2-standard-4":             results.Pass,
		" --volume-size 1TiB --instance-type M8ms":   results.Warn,
		" --volume-size 1TiB --instance-type D8s_v5": results.Pass,
		" --volume-size 1TiB --volume-type gp3-provisioned --instance-type m6i.large": results.Fail,
	} {
		// A small store keeps the restarts short, so that only the rates can warn.
		flags += " --stored 10GiB --threshold write_full_state_sync.max<4s"
		r, _ := planWith(t, heavyWorkload+flags)
		if r.Status != want {
			t.Errorf("%s: %v for %.0f MB/s, want %v: %s", flags, r.Status, r.Throughput.Required/1e6, want, r.Cause)
		}
		if r.Instance == nil {
			continue
		}
		sufficient := r.With(capacity.Recommended, capacity.Alternative, capacity.Oversized)
		if (len(sufficient) > 0) != (want == results.Pass) {
			t.Errorf("%s: these volumes suffice: %+v", flags, sufficient)
		}
		for _, v := range r.Volumes {
			if v.Vendor != r.Instance.Vendor {
				t.Errorf("%s: lists %s", flags, v.Title)
			}
		}
		if blamed := strings.Contains(r.Fix, "instance type"); blamed != (want != results.Pass) {
			t.Errorf("%s: the fix is %q", flags, r.Fix)
		}
	}
}

func TestSlowVolumeIsNotBlamedOnItsInstance(t *testing.T) {
	r, _ := planWith(t, heavyWorkload+" --volume-type gp3 --volume-size 1TiB --instance-type m6i.8xlarge")
	if r.Status != results.Warn || !strings.Contains(r.Fix, "a volume with") || strings.Contains(r.Fix+r.ForPass, "instance") {
		t.Errorf("%v, with the fix %q %q", r.Status, r.Fix, r.ForPass)
	}
}

func TestInstanceRunsOutWithGrowth(t *testing.T) {
	r, _ := planWith(t, heavyWorkload+" --growth 10% --instance-type D8s_v5 --threshold write_full_state_sync.max<1m")
	out := r.Forecast.RunsOut
	if r.Status != results.Warn || out.Resource != capacity.Throughput {
		t.Fatalf("%v, and runs out %+v", r.Status, out)
	}
	// The rare pause behind a periodic sync is accepted above, because its worst case would leave earlier months undecided.
	// The instance sustains 290 MB/s, and the threshold fails from 80% of that. The load of month 0 needs 86.7 MB/s.
	before := 86.7e6 * r.Forecast.FactorIn(out.Month-1)
	after := 86.7e6 * r.Forecast.FactorIn(out.Month)
	if limit := 0.8 * 290e6; before > limit || after <= limit {
		t.Errorf("runs out between %.0f and %.0f bytes per second, want at %.0f", before, after, limit)
	}
}

// savedOnAzure returns the path of a real check with 3,000 IOPS and 120 MB/s, as if it had run on an Azure disk of 1 TiB.
func savedOnAzure(t *testing.T, cpus int) string {
	t.Helper()
	file := runtest.ReadFile(t, "../results/testdata/released/check.json.zst")
	run := file.Check.Volumes[0]
	run.Saved = nil
	run.Host.Platform = system.AzureVM
	run.Host.CPUs = cpus
	run.Volume.Device = system.Device{
		Name: "sda", Disk: "sda", Kind: "Hyper-V disk", Model: "Msft Virtual Disk", DiskSize: 1 << 40, ThrottlesWriteback: true,
	}
	run.Volume.Below = nil
	run.Volume.SizeBytes = 1 << 40
	run.Volume.Durability = system.Durability{State: system.DurabilityAssumed}
	data, err := file.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return tempFile(t, "run.json", string(data))
}

func TestReportOnAnAzureMachine(t *testing.T) {
	small := savedOnAzure(t, 2)
	for _, tt := range []struct {
		path, flags string
		want        int
	}{
		{small, "", command.ExitInconclusive},
		{small, "--volume-type premium-ssd", command.ExitInconclusive},
		{small, "--volume-type premium-ssd --instance-type b2s", command.ExitFail},
		{small, "--volume-type premium-ssd --instance-type D2s_v5", command.ExitPass},
		{small, "--volume-type premium-ssd --instance-type other", command.ExitPass},
		{small, "--volume-type other", command.ExitPass},
		{savedOnAzure(t, 32), "--volume-type premium-ssd", command.ExitPass},
	} {
		out, err := executeRoot(t, append([]string{"report", "-q", tt.path}, strings.Fields(tt.flags)...)...)
		if code := command.ExitCode(err); code != tt.want {
			t.Errorf("%q: exit code %d, want %d: %s", tt.flags, code, tt.want, out)
		}
	}
}

func TestInstanceTypeIsSavedAndCanBeChanged(t *testing.T) {
	path := savedOnAzure(t, 2)
	for _, step := range []struct {
		flags string
		want  int
	}{
		{"--volume-type premium-ssd --instance-type B2s", command.ExitFail},
		{"", command.ExitFail},
		{"--volume-size 2TiB", command.ExitFail},
		{"--instance-type other", command.ExitPass},
		{"", command.ExitPass},
		{"--instance-type m6i.large", command.ExitUsage}, // the saved volume type is Azure's
	} {
		next := filepath.Join(t.TempDir(), "run.json")
		out, err := executeRoot(t, append([]string{"report", path, "-o", "json=" + next}, strings.Fields(step.flags)...)...)
		if code := command.ExitCode(err); code != step.want {
			t.Fatalf("%q: exit code %d, want %d: %v %s", step.flags, code, step.want, err, out)
		}
		path = next
	}
}

func TestJobsGetTheInstanceType(t *testing.T) {
	pods := manifestPods(t, "--storage-class", "gp2", "--", "--instance-type", "T3.medium")
	if got, want := podCheckFlags(t, pods[0]).volumeType, (volumeTypeFlags{name: "gp2", instance: "t3.medium"}); got != want {
		t.Errorf("the pod has %+v, want %+v", got, want)
	}
}

func TestInstanceTypeIsRefused(t *testing.T) {
	for args, want := range map[string]string{
		"plan --requirements --instance-type t3.meduim":                                `did you mean "t3.medium"?`,
		"plan --requirements --instance-type Standard_Z99_v99":                         "or use other",
		"plan --requirements --instance-type B2s --volume-type gp3 --volume-size 1TiB": "an instance type of Azure",
		"check . --instance-type B2s --volume-type gp3":                                "an instance type of Azure",
		"k8s manifests --image a --storage-class gp2 -- --instance-type B2s":           "storage class gp2",
		"check nats://127.0.0.1:1 --instance-type B2s":                                 "--instance-type",
	} {
		_, err := executeRoot(t, strings.Fields(args)...)
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a usage error with %q", args, err, want)
		}
	}
}
