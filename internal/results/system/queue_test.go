package system

import "testing"

func TestQueue(t *testing.T) {
	device := func(name, kind string, depth int64) Device {
		return Device{Name: name, Disk: name, Kind: kind, QueueDepth: depth, MaxRequest: 256 << 10}
	}
	stack := func(top Device, members ...Device) Volume {
		v := Volume{Device: top}
		for _, d := range members {
			v.Below = append(v.Below, Layer{Via: MemberOf(top.Disk), Details: &d})
		}
		return v
	}
	loopOn := func(depth int64, disk Device) Volume {
		return Volume{Device: device("loop0", "loop device", depth), Below: []Layer{{Via: BackingFileOf("loop0"), Details: &disk}}}
	}
	short := device("sda", "SATA disk", 128)
	long := device("nvme0n1", "NVMe", 1023)
	unknown := device("vda", "virtio disk", 0)
	throttled := long
	throttled.ThrottlesWriteback = true
	// Saved runs have the depth that kernels before 6.5 show for a device without a queue.
	lvm := device("dm-0", "LVM volume", 128)

	for name, tt := range map[string]struct {
		volume Volume
		want   queueLength
	}{
		"no device":                  {Volume{}, unknownQueue},
		"short":                      {stack(short), shortQueue},
		"long":                       {stack(long), longQueue},
		"throttled":                  {stack(throttled), shortQueue},
		"LVM on a long queue":        {stack(lvm, long), longQueue},
		"LVM on a short queue":       {stack(lvm, short), shortQueue},
		"LVM without disks":          {stack(lvm), unknownQueue},
		"dm-crypt on a long queue":   {stack(device("dm-0", "dm-crypt", 128), long), longQueue},
		"RAID on a long queue":       {stack(device("md0", "software RAID (raid1)", 128), long), longQueue},
		"short beside long":          {stack(lvm, short, long), longQueue},
		"short beside unknown":       {stack(lvm, short, unknown), unknownQueue},
		"unknown beside long":        {stack(lvm, unknown, long), longQueue},
		"short beside throttled":     {stack(lvm, short, throttled), shortQueue},
		"DRBD, whose peer is hidden": {stack(device("drbd0", "DRBD", 128), short), unknownQueue},
		"unrecognized and short":     {stack(device("xyz", "", 128)), unknownQueue},
		"unrecognized and long":      {stack(device("xyz", "", 1023)), longQueue},
		"long multipath on short":    {stack(device("dm-0", "multipath", 1023), short), longQueue},
		"short loop device on long":  {loopOn(32, long), shortQueue},
		"long loop device on short":  {loopOn(1023, short), longQueue},
	} {
		limits := tt.volume.LimitsWriteback()
		known := tt.volume.QueueKnown()
		if limits != (tt.want == shortQueue) || known != (tt.want != unknownQueue) {
			t.Errorf("%s: limits writeback: %t, known: %t; want length %d", name, limits, known, tt.want)
		}
	}
}
