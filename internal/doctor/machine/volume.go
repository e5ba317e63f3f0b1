package machine

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results/measure"
	"storebench/results/system"
)

func frozen(e *examining, s host.Server, _ string) {
	if s.Frozen {
		f := finding.Frozen.On(nameOf(s))
		f.Leads = true
		for i, step := range f.Now {
			f.Now[i] = strings.ReplaceAll(step, "STORE_DIR", finding.Argument(s.Reach(cmp.Or(s.StoreDir, "/STORE_DIR"))))
		}
		e.find(f)
	}
}

func silentVolume(e *examining) {
	switch on := e.on; {
	case on.Unresponsive:
		e.find(finding.VolumeSilent.Says("the volume of %s (%s) gave no answer within 8 s", on.Path, on.FileSystem))
	case on.ReadError != "":
		e.find(finding.ReadFailed.Says("%s", on.ReadError))
	case on.ReadLatency > 0:
		e.isFine("a read past the page cache took " + page.Seconds(on.ReadLatency))
	}
	for _, u := range e.machine.Unread {
		if u.Hangs {
			e.find(finding.VolumeSilent.Says("%s: %s", u.What, u.Why))
		}
	}
}

func notDurable(e *examining) {
	switch how := e.on.Persistence.Evidence; {
	case e.on.Persistence.State == system.NotPersistent:
		e.find(finding.NotDurable.Says("%s", how))
	case e.on.Persistence.State == system.PersistenceAssumed:
		e.isFine("assumed: " + how)
	case how != "":
		e.isFine("unknown: " + how)
	}
}

// copying are file systems that never overwrite.
var copying = []string{"btrfs", "zfs", "bcachefs"}

func fileSystemKind(e *examining) {
	switch kind := e.on.FileSystem; {
	case kind == "":
	case system.IsNetwork(kind):
		e.find(finding.NetworkFileSystem.Says("%s is a network file system", kind))
	case strings.HasPrefix(kind, "fuse"):
		e.find(finding.FUSE.Says("%s is served by a process of its own (FUSE)", kind))
	case kind == "overlay":
		e.find(finding.ContainerLayer.Says("an overlay: the writable layer of a container"))
	case slices.Contains(copying, kind):
		e.find(finding.CopyOnWrite.Says("%s writes copies instead of overwriting", kind))
	default:
		e.isFine(fmt.Sprintf("%s (%s)", kind, strings.Join(e.on.MountOptions, ",")))
	}
}

func noMountOfItsOwn(e *examining) {
	on := e.on
	told := func(s host.Server) bool { return s.Mount != nil && s.StoreDir == on.Path } // by storeMounts
	switch {
	case on.MountPoint == "" || on.FileSystem == "overlay" || slices.ContainsFunc(e.machine.Servers, told):
	case on.MountPoint == "/":
		e.find(finding.SystemVolume.Says("%s lies on the system's own volume (/)", on.Path))
	default:
		e.isFine(on.MountPoint + " is a mount of its own")
	}
}

func littleSpace(e *examining) {
	on := e.on
	if on.SizeBytes == 0 {
		return
	}
	if on.ReadOnly {
		e.find(finding.ReadOnly.Says("the volume is mounted read-only"))
		return
	}
	what := fmt.Sprintf("%s of %s %s", page.Size(on.AvailableBytes), page.Size(on.SizeBytes), on.FreeSpace().Available())
	if reserve := on.FreeBytes - on.AvailableBytes; reserve > 0 {
		what += ", " + page.Size(reserve) + " more for root alone"
	}
	if on.Inodes > 0 {
		what += fmt.Sprintf("; %s of %s free", measure.Comma(on.InodesFree), measure.Plural(on.Inodes, "inode"))
	}
	if full := finding.Full(on.FreeSpace()); full != nil {
		e.find(full.Says("the volume is nearly full: %s", what))
	} else {
		e.isFine(what)
	}
}

// devices are all that are known below a volume, from the top down.
func devices(on system.Volume) []system.Device {
	var all []system.Device
	if on.Device.Name != "" {
		all = append(all, on.Device)
	}
	for _, l := range on.Below {
		known := func(d system.Device) bool { return l.Details.Number == d.Number }
		if l.Details != nil && !slices.ContainsFunc(all, known) {
			all = append(all, *l.Details)
		}
	}
	return all
}

// Kinds of disks that may rotate, and words in the kind or model of those that are virtual.
var (
	hardware = regexp.MustCompile(`^(SATA|SAS|SCSI|USB|Fibre Channel|iSCSI) disk$`)
	virtual  = regexp.MustCompile(`(?i)virt|qemu|vbox|vmware|msft|google|amazon|cloud`)
)

// clouds say what a model stands for.
var clouds = []struct {
	model *regexp.Regexp
	what  string
	local bool // its data is gone when the machine is stopped
}{
	{regexp.MustCompile(`Amazon Elastic Block Store`), "an EBS volume: its provisioned IOPS, burst credit and the instance's own limit hold it back", false},
	{regexp.MustCompile(`Amazon EC2 NVMe Instance Storage`), "an instance store", true},
	{regexp.MustCompile(`PersistentDisk|nvme_card-pd`), "a persistent disk: its IOPS follow its size and the machine's CPUs", false},
	{regexp.MustCompile(`EphemeralDisk|nvme_card`), "a local SSD", true},
	{regexp.MustCompile(`MSFT NVMe Accelerator|Msft Virtual Disk`), "an Azure disk: its size and the machine's decide its IOPS", false},
	{regexp.MustCompile(`Microsoft NVMe Direct Disk`), "a local disk of the machine", true},
}

// overNetwork are kinds of devices whose every request crosses a network.
var overNetwork = regexp.MustCompile(`iSCSI|NVMe over|Ceph|network block|DRBD`)

func deviceKinds(e *examining) {
	for _, d := range devices(e.on) {
		e.isFine(deviceWords(d))
		if overNetwork.MatchString(d.Kind) {
			e.find(finding.NetworkDevice.Says("%s: %s", d.Name, d.Kind))
		}
		if d.Kind == "loop device" {
			e.find(finding.LoopDevice.Says("%s: a file used as a disk", d.Name))
		}
		if hardDisk(d) {
			e.find(finding.HardDisk.Says("%s: a rotating disk", d.Name))
		}
		if what, local := cloudDisk(d); local {
			e.find(finding.EphemeralDisk.Says("%s: %s (%s)", d.Name, what, d.Model))
		}
	}
}

// cloudDisk says what a model of a cloud's stands for; empty of any other.
func cloudDisk(d system.Device) (what string, local bool) {
	for _, c := range clouds {
		if c.model.MatchString(d.Model) {
			return c.what, c.local
		}
	}
	return "", false
}

// deviceName is a device as the first lines have it: its name, and what it is.
func deviceName(d system.Device) string {
	what := page.List(page.If(d.Disk != d.Name && d.Disk != "", "a partition of %s", d.Disk), strings.TrimSpace(d.Kind+" "+d.Model))
	return d.Name + page.If(what != "", " (%s)", what)
}

// deviceWords tells all of a device in one line.
func deviceWords(d system.Device) string {
	cloud, _ := cloudDisk(d)
	return page.List(deviceName(d), cloud, page.If(d.WriteCache != "", "cache %s", d.WriteCache), page.If(d.FUA != nil && *d.FUA, "FUA"), page.If(d.Scheduler != "", "scheduler %s", d.Scheduler),
		page.If(d.QueueDepth > 0, "queue of %d", d.QueueDepth), page.If(d.LogicalBlock > 0, "blocks of %d/%d bytes", d.LogicalBlock, d.PhysicalBlock),
		page.If(rotates(d) && !hardDisk(d), "reports that it rotates, which means nothing for a virtual disk"))
}

func rotates(d system.Device) bool { return d.Rotational != nil && *d.Rotational }

// hardDisk says whether a disk that claims to rotate can be believed: virtual disks say so
// without a thought, and a mapped device repeats what those below it say.
func hardDisk(d system.Device) bool {
	return rotates(d) && hardware.MatchString(d.Kind) && !virtual.MatchString(d.Kind+" "+d.Model)
}

func raidAtWork(e *examining) {
	for _, d := range devices(e.on) {
		if strings.Contains(d.Kind, "RAID") && d.MissingDisks == 0 && d.Syncing == "" {
			e.isFine(d.Name + " has all its disks")
		}
		if d.MissingDisks > 0 {
			e.find(finding.RAIDDegraded.On(d.Name).Says("%s (%s) is missing %s", d.Name, d.Kind, measure.Plural(d.MissingDisks, "disk")))
		}
		if d.Syncing != "" {
			e.find(finding.RAIDSyncing.On(d.Name).Says("%s (%s) is reading all its disks: %s", d.Name, d.Kind, d.Syncing))
		}
	}
}
