package results_test

import (
	"testing"

	"storebench/internal/results"
	"storebench/internal/results/system"
)

type baseline = results.InstanceBaseline

var (
	ebsDisk    = volumeOn("NVMe", "Amazon Elastic Block Store")
	xenDisk    = volumeOn("Xen disk", "")
	azureDisk  = volumeOn("Hyper-V disk", "Msft Virtual Disk")
	localDisk  = volumeOn("NVMe", "Amazon EC2 NVMe Instance Storage")
	hiddenDisk = system.Volume{FileSystem: "zfs", SizeBytes: 100 << 30}

	azureVM = system.Host{Platform: system.AzureVM, CPUs: 2}
)

func volumeOn(kind, model string) system.Volume {
	return system.Volume{FileSystem: "ext4", SizeBytes: 100 << 30, Device: system.Device{Name: "a", Disk: "a", Kind: kind, Model: model}}
}

func ec2(instanceType string) system.Host {
	return system.Host{Platform: system.EC2, InstanceType: instanceType, CPUs: 2}
}

func runOn(host system.Host, volume system.Volume) *results.Run {
	return &results.Run{Recording: results.Recording{Host: host, Volume: volume}}
}

// instanceOf returns the zero value for a run without an instance.
func instanceOf(run *results.Run) baseline {
	if instance := run.KnownType().Instance; instance != nil {
		return *instance
	}
	return baseline{}
}

func assumed(name string, limits baseline) baseline {
	return baseline{Name: name, IOPS: limits.IOPS, Throughput: limits.Throughput, Assumed: true}
}

var (
	none   = baseline{}
	nano   = baseline{Name: "t3.nano", IOPS: 250, Throughput: 5.375e6}
	m6i    = baseline{Name: "m6i.large", IOPS: 3600, Throughput: 81.25e6}
	b2s    = baseline{Name: "Standard_B2s", IOPS: 1280, Throughput: 15e6}
	d2sV5  = baseline{Name: "Standard_D2s_v5", IOPS: 3750, Throughput: 85e6}
	c5aLow = baseline{IOPS: 800, Throughput: 25e6}
)

func TestInstanceBaseline(t *testing.T) {
	nfs := system.Volume{FileSystem: "nfs"}
	for name, tt := range map[string]struct {
		host                     system.Host
		volume                   system.Volume
		volumeType, instanceType string
		want                     baseline
	}{
		"no cloud":                  {system.Host{}, localDisk, "gp3", "", none},
		"a stand-in":                {system.Host{}, localDisk, "", "m6i.large", m6i},
		"a stand-in for Google":     {system.Host{}, localDisk, "", "n2-standard-4", baseline{Name: "n2-standard-4", IOPS: 15000, Throughput: 240 << 20}},
		"EC2":                       {ec2("t3.nano"), ebsDisk, "", "", nano},
		"EC2 without bursts":        {ec2("m6i.32xlarge"), ebsDisk, "", "", none},
		"instance storage":          {ec2("t3.nano"), localDisk, "", "", none},
		"NFS":                       {ec2("t3.nano"), nfs, "", "", none},
		"a hidden disk":             {ec2("t3.nano"), hiddenDisk, "", "", assumed("t3.nano", nano)},
		"a hidden gp3":              {ec2("t3.nano"), hiddenDisk, "gp3", "", nano},
		"a hidden disk, named":      {ec2("t3.nano"), hiddenDisk, "", "m6i.large", nano},
		"a hidden disk of no cloud": {ec2("t3.nano"), hiddenDisk, "other", "", none},
		"a smaller name":            {ec2("m6i.large"), ebsDisk, "", "t3.nano", nano},
		"a larger name":             {ec2("t3.nano"), ebsDisk, "", "m6i.large", nano},
		"a partly larger name":      {ec2("m6i.large"), ebsDisk, "", "a1.large", baseline{Name: "m6i.large", IOPS: 3600, Throughput: 65.625e6}},
		"other on a listed type":    {ec2("t3.nano"), ebsDisk, "other", "other", nano},
		"unlisted":                  {ec2("c99g.large"), ebsDisk, "", "", assumed("c99g.large", c5aLow)},
		"unlisted, a larger name":   {ec2("c99g.large"), ebsDisk, "", "m6i.large", assumed("c99g.large", c5aLow)},
		"unlisted, other":           {ec2("c99g.large"), ebsDisk, "gp3", "other", none},
		"Xen":                       {ec2(""), xenDisk, "gp3", "", assumed("", nano)},
		"Xen, named":                {ec2(""), xenDisk, "gp3", "m4.large", baseline{Name: "m4.large", IOPS: 3600, Throughput: 56.25e6}},
		"EBS without firmware data": {system.Host{CPUs: 2}, ebsDisk, "", "", assumed("", nano)},
		"Azure":                     {azureVM, azureDisk, "premium-ssd", "", assumed("", b2s)},
		"Azure, a hidden disk":      {azureVM, hiddenDisk, "", "", assumed("", b2s)},
		"Azure, a local disk":       {azureVM, volumeOn("NVMe", "Microsoft NVMe Direct Disk"), "", "", none},
		"Azure, named":              {azureVM, azureDisk, "premium-ssd", "Standard_D2s_v5", d2sV5},
		"Azure, a name of AWS":      {azureVM, azureDisk, "", "m6i.large", assumed("", b2s)},
		"Azure, other instance":     {azureVM, azureDisk, "premium-ssd", "other", none},
		"Azure, other volume":       {azureVM, azureDisk, "other", "", none},
		"Azure, other volume, B2s":  {azureVM, azureDisk, "other", "Standard_B2s", b2s},
		"Hyper-V":                   {system.Host{Platform: system.HyperV}, azureDisk, "", "", none},
	} {
		run := runOn(tt.host, tt.volume)
		run.GivenInstanceType = tt.instanceType
		run.VolumeType = &results.VolumeType{Name: tt.volumeType}
		if got := instanceOf(run); got != tt.want {
			t.Errorf("%s, saved without an instance: got %+v, want %+v", name, got, tt.want)
		}
		run.SetVolumeType(tt.volumeType, 0)
		if got := instanceOf(run); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestSavedInstance(t *testing.T) {
	run := runOn(ec2("c9g.large"), ebsDisk)
	run.VolumeType = &results.VolumeType{Instance: new(assumed("", c5aLow))}
	if got, want := instanceOf(run), (baseline{Name: "c9g.large", IOPS: 3600, Throughput: 95e6}); got != want {
		t.Errorf("a type that was not listed then: got %+v, want %+v", got, want)
	}
	run.VolumeType.Instance = &baseline{IOPS: 1000, Throughput: 50e6}
	if got, want := instanceOf(run), (baseline{Name: "c9g.large", IOPS: 1000, Throughput: 50e6}); got != want {
		t.Errorf("saved limits: got %+v, want %+v", got, want)
	}
}

func TestVolumesOnOneKernelShareItsInstance(t *testing.T) {
	for others, want := range []baseline{b2s, {Name: b2s.Name, IOPS: 640, Throughput: 7.5e6}} {
		run := runOn(azureVM, azureDisk)
		run.Colocation.SameKernel = others
		run.GivenInstanceType = b2s.Name
		if got := instanceOf(run); got != want {
			t.Errorf("beside %d others: got %+v, want %+v", others, got, want)
		}
	}
}
