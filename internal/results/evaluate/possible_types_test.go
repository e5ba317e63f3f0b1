package evaluate

import (
	"fmt"
	"strings"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

const azureModel = "Msft Virtual Disk"

// An edit turns a real check into that of another volume or machine.
type edit func(*results.Run)

// editedCheck returns a real check of the default workload, on 3,000 IOPS and 120 MB/s, after some edits.
func editedCheck(t *testing.T, volumeType string, edits ...edit) *results.Run {
	t.Helper()
	run := runtest.Read(t, "../testdata/released/check.json.zst")
	run.Saved = nil
	run.Volume.Durability = system.Durability{State: system.DurabilityAssumed}
	run.Volume.Below = nil
	run.Host.CPUs = 64 // no Azure machine of that size limits this workload
	for _, e := range edits {
		e(run)
	}
	if run.Disks().Vendor == system.AWS && run.Host.Platform == "" {
		run.Host.InstanceType = "m6i.32xlarge" // it has no burst credits
	}
	run.SetVolumeType(volumeType, 0)
	return run
}

func disk(name, model string, gibibytes int64) *system.Device {
	return &system.Device{Name: name, Disk: name, Kind: "NVMe", Model: model, DiskSize: gibibytes * gib, ThrottlesWriteback: true}
}

// on puts a file system of some GiB on a device, which may have members.
func on(device *system.Device, gibibytes int64, members ...*system.Device) edit {
	return func(run *results.Run) {
		run.Volume.Device = *device
		run.Volume.SizeBytes = gibibytes * gib * 97 / 100
		run.Volume.AvailableBytes = run.Volume.SizeBytes
		for _, m := range members {
			run.Volume.Below = append(run.Volume.Below, system.Layer{Via: "member of " + device.Disk, Device: m.Name, Details: m})
		}
	}
}

func onDisk(model string, gibibytes int64) edit { return on(disk("sda", model, gibibytes), gibibytes) }

func onArray(kind string, gibibytes int64, members ...*system.Device) edit {
	return on(&system.Device{Name: "md0", Disk: "md0", Kind: kind}, gibibytes, members...)
}

func reaching(metric metrics.Metric, rate float64) edit {
	return func(run *results.Run) {
		for _, r := range run.Rounds.Readings(metric) {
			*r.Value = rate
		}
	}
}

func withIOPS(iops float64) edit { return reaching(metrics.WriteIOPS, iops) }

func onHost(platform system.Platform, instanceType string) edit {
	return func(run *results.Run) {
		run.Host.Platform = platform
		run.Host.InstanceType = instanceType
		run.Host.CPUs = 2
	}
}

func asInstance(instanceType string) edit {
	return func(run *results.Run) { run.GivenInstanceType = instanceType }
}

func inClass(class string) edit {
	return func(run *results.Run) { run.Labels = map[string]string{"storage-class": class} }
}

var onZFS = on(&system.Device{}, 10)

var instanceStorage = onDisk("Amazon EC2 NVMe Instance Storage", 10)

var longhorn = on(&system.Device{Name: "sda", Disk: "sda", Kind: "iSCSI disk", DiskSize: 500 * gib, ThrottlesWriteback: true}, 500)

var xenDisk = on(&system.Device{Name: "xvdf", Disk: "xvdf", Kind: "Xen disk", DiskSize: 10 * gib, ThrottlesWriteback: true}, 10)

func TestCloudVolumes(t *testing.T) {
	const pass, fail, inconclusive = results.Pass, results.Fail, results.Inconclusive
	type edits = []edit
	ebs := onDisk(ebsModel, 10)
	savedCredit := edits{ebs, withIOPS(7001), reaching(metrics.WriteThroughput, 230e6)}
	striped := edits{onArray("software RAID (raid0)", 40, disk("a", ebsModel, 20), disk("b", ebsModel, 20)), withIOPS(6000)}
	for name, tt := range map[string]struct {
		volumeType string
		edits      edits
		want       results.Status
	}{
		"saved-up credit":                {"", savedCredit, inconclusive},
		"saved-up credit of gp2":         {"gp2", savedCredit, fail},
		"more than credit explains":      {"", edits{ebs, withIOPS(20000)}, pass},
		"too fast for a hard disk":       {"", edits{onDisk(ebsModel, 500)}, pass},
		"a host cache":                   {"", edits{onDisk(azureModel, 30), withIOPS(8000)}, inconclusive},
		"a fast host cache":              {"", edits{onDisk(azureModel, 30), withIOPS(80000)}, inconclusive},
		"Hyper-V outside of Azure":       {"", edits{onDisk(azureModel, 30), onHost(system.HyperV, "")}, pass},
		"RAID 0":                         {"", striped, inconclusive},
		"RAID 0 of gp2":                  {"gp2", striped, fail},
		"ZFS on EC2":                     {"", edits{onZFS, onHost(system.EC2, "m6i.32xlarge")}, inconclusive},
		"ZFS on gp3":                     {"gp3", edits{onZFS, onHost(system.EC2, "m6i.32xlarge")}, pass},
		"ZFS elsewhere":                  {"", edits{onZFS, reaching(metrics.WriteThroughput, 1e9)}, pass},
		"a type's name on ZFS elsewhere": {"standard-ssd", edits{onZFS, withIOPS(800)}, inconclusive},
		"Longhorn on a t3.nano":          {"", edits{longhorn, withIOPS(50_000), reaching(metrics.WriteThroughput, 1e9), onHost(system.EC2, "t3.nano")}, inconclusive},
		"instance storage, named":        {"", edits{instanceStorage, onHost(system.EC2, "t3.micro"), asInstance("t3.micro")}, pass},
		"Xen on EC2":                     {"", edits{xenDisk, onHost(system.EC2, "")}, inconclusive},
		"Xen elsewhere":                  {"", edits{xenDisk}, pass},
		"a slow disk rules out no type":  {"", edits{onDisk(azureModel, 32), withIOPS(600)}, inconclusive},
		"managed-csi, named":             {"standard-ssd", edits{onDisk(azureModel, 32), withIOPS(600)}, pass},
		"another vendor's type":          {"pd-ssd", edits{ebs}, inconclusive},
		"the default class of AKS":       {"", edits{onDisk(azureModel, 10), withIOPS(1400), inClass("default")}, pass},
		"a default class elsewhere":      {"", edits{ebs, inClass("default")}, inconclusive},
		"a small LV on a P30":            {"premium-ssd", edits{onArray("LVM volume", 20, disk("sdc", azureModel, 1024))}, pass},
		"gp3 on a t3.micro":              {"gp3", edits{ebs, onHost(system.EC2, "t3.micro")}, fail},
		"another type on a t3.micro":     {"other", edits{ebs, onHost(system.EC2, "t3.micro")}, fail},
		"gp3 on an m6i.xlarge":           {"gp3", edits{ebs, onHost(system.EC2, "m6i.xlarge")}, pass},
		"instance storage":               {"", edits{instanceStorage, onHost(system.EC2, "t3.micro")}, pass},
		"a small unlisted instance":      {"gp3", edits{ebs, onHost(system.EC2, "t99.micro")}, inconclusive},
		"a large unlisted instance":      {"gp3", edits{ebs, onHost(system.EC2, "m99.4xlarge")}, pass},
		"an instance like no other":      {"gp3", edits{ebs, onHost(system.EC2, "new")}, inconclusive},
		"an unlisted instance, settled":  {"other", edits{ebs, onHost(system.EC2, "t99.micro")}, pass},
	} {
		v := Run(editedCheck(t, tt.volumeType, tt.edits...))
		if v.Status != tt.want {
			var problems []string
			for _, f := range v.Problems() {
				problems = append(problems, fmt.Sprint(f.Check().Name, " ", f.Outcome))
			}
			t.Errorf("%s: %v with %q, want %v", name, v.Status, problems, tt.want)
		}
	}
}

func TestSustainedIOPS(t *testing.T) {
	type edits = []edit
	fast := withIOPS(9000)
	twoDisks := []*system.Device{disk("a", ebsModel, 100), disk("b", ebsModel, 200)}
	oversized := disk("sda", azureModel, 32)
	oversized.DiskSize += 1 << 20
	shared := func(run *results.Run) { run.Colocation.SameKernel = 1 }
	partitioned := func(run *results.Run) { run.Colocation.SameDisk = 2 }
	for name, tt := range map[string]struct {
		volumeType string
		edits      edits
		want       float64
	}{
		"gp3 has no credits":       {"gp3", edits{onDisk(ebsModel, 10)}, 9000},
		"nor has a large gp2":      {"gp2", edits{onDisk(ebsModel, 2000)}, 9000},
		"RAID 0":                   {"gp2", edits{onArray("software RAID (raid0)", 200, twoDisks...)}, 600},
		"three partitions":         {"gp2", edits{onDisk(ebsModel, 200), partitioned}, 200},
		"a mirror":                 {"gp2", edits{onArray("software RAID (raid1)", 100, twoDisks...)}, 300},
		"an LV on two disks":       {"gp2", edits{onArray("LVM volume", 300, twoDisks...)}, 300},
		"an LV on a P20":           {"premium-ssd", edits{onArray("LVM volume", 20, disk("sdc", azureModel, 512))}, 2300},
		"a disk from an image":     {"premium-ssd", edits{on(oversized, 32)}, 120},
		"a t3.medium":              {"gp3", edits{onDisk(ebsModel, 10), onHost(system.EC2, "t3.medium")}, 2000},
		"an m6i.large":             {"", edits{onDisk(ebsModel, 10), onHost(system.EC2, "m6i.large")}, 3600},
		"two pods on one node":     {"gp3", edits{onDisk(ebsModel, 10), onHost(system.EC2, "t3.medium"), shared}, 1000},
		"an instance with no peak": {"gp3", edits{onDisk(ebsModel, 10), onHost(system.EC2, "m5.8xlarge")}, 9000},
	} {
		run := editedCheck(t, tt.volumeType, append(tt.edits, fast)...)
		if got := SustainedCapacityOf(run, metrics.WriteIOPS).Value; got != tt.want {
			t.Errorf("%s: %v IOPS, want %v", name, got, tt.want)
		}
	}
}

func TestLargeVolumeStandsInForSmallOneWithoutCredits(t *testing.T) {
	run := editedCheck(t, "pd-balanced", onDisk("", 1000), withIOPS(9000))
	run.SetVolumeType("", 100*gib)
	if got := SustainedCapacityOf(run, metrics.WriteIOPS).Value; got != 3600 {
		t.Errorf("%v IOPS, want those of 100 GiB, 3600", got)
	}
}

func TestEvidenceNamesInstance(t *testing.T) {
	for instance, want := range map[string]string{"t3.micro": "this t3.micro instance sustains", "t99.micro": "as little as 500 IOPS"} {
		run := editedCheck(t, "gp3", onDisk(ebsModel, 10), onHost(system.EC2, instance))
		f := Run(run).Problems()[0]
		if got := f.Check().Evidence.Of(run, f); !strings.Contains(got, want) {
			t.Errorf("the evidence is %q, want %q in it", got, want)
		}
	}
}

func TestPodsOnOneNodeShareItsBaseline(t *testing.T) {
	for sameKernel, want := range map[int]results.Status{0: results.Pass, 2: results.Fail} {
		var pods []*results.Run
		for range 3 {
			onNode := func(run *results.Run) { run.Colocation.SameKernel = sameKernel }
			pods = append(pods, editedCheck(t, "gp3", onDisk(ebsModel, 10), onHost(system.EC2, "t3.medium"), onNode))
		}
		if got := OfCheck(runtest.Join(pods...)).Verdict.Status; got != want {
			t.Errorf("with %d other pods on the node: %v, want %v", sameKernel, got, want)
		}
	}
}

func TestBackendOnEC2(t *testing.T) {
	ec2 := onHost(system.EC2, "")
	nfs := func(run *results.Run) { run.Volume = system.Volume{FileSystem: "nfs4"} }
	for name, tt := range map[string]struct {
		edits []edit
		want  system.Backend
	}{
		"Xen on EC2":    {[]edit{xenDisk, ec2}, system.OwnBackend},
		"Xen elsewhere": {[]edit{xenDisk}, system.HiddenBackend},
		"NFS on EC2":    {[]edit{nfs, ec2}, system.PooledBackend},
	} {
		if got, _ := BackendOf(editedCheck(t, "", tt.edits...)); got != tt.want {
			t.Errorf("%s: backend %v, want %v", name, got, tt.want)
		}
	}
}

// The file has the limits of gp3, which then capped what was measured.
func TestSavedLimitsStillCap(t *testing.T) {
	run := runtest.Read(t, "../testdata/released/gp3.json.zst")
	if got := SustainedCapacityOf(run, metrics.WriteIOPS); got.Value != 3000 || !got.LimitedByType {
		t.Errorf("%v IOPS, want the saved limit of 3000", got.Value)
	}
}
