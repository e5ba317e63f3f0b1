package system

import "testing"

func TestBackend(t *testing.T) {
	disk := func(kind, model string) Device { return Device{Name: "disk", Kind: kind, Model: model} }
	stack := func(top string, below ...Device) Volume {
		v := Volume{FileSystem: "ext4", Device: disk(top, "")}
		for _, d := range below {
			v.Below = append(v.Below, Layer{Details: &d})
		}
		return v
	}
	on := func(kind, model string) Volume { return Volume{FileSystem: "xfs", Device: disk(kind, model)} }
	for name, tt := range map[string]struct {
		volume Volume
		want   Backend
	}{
		"RBD":                      {on("Ceph RBD", ""), PooledBackend},
		"Longhorn":                 {on("iSCSI disk", "IET VIRTUAL-DISK"), PooledBackend},
		"NVMe over a fabric":       {on("NVMe over tcp", "Linux"), PooledBackend},
		"LVM on a SAN":             {stack("LVM volume", disk("multipath", ""), disk("Fibre Channel disk", "PURE FlashArray")), PooledBackend},
		"NFS":                      {Volume{FileSystem: "nfs4"}, PooledBackend},
		"loop device on NFS":       {Volume{Device: disk("loop device", ""), Below: []Layer{{FileSystem: "nfs"}}}, PooledBackend},
		"virtio":                   {on("virtio disk", ""), HiddenBackend},
		"VMware":                   {on("SCSI disk", "VMware Virtual disk"), HiddenBackend},
		"emulated SATA":            {on("SATA disk", "QEMU HARDDISK"), HiddenBackend},
		"Hyper-V":                  {on("Hyper-V disk", "Msft Virtual Disk"), HiddenBackend},
		"loop device on NVMe":      {stack("loop device", disk("NVMe", "")), HiddenBackend},
		"no device":                {Volume{FileSystem: "zfs"}, PooledBackend},
		"LVM without disks":        {stack("LVM volume"), PooledBackend},
		"NVMe":                     {on("NVMe", "Samsung SSD 980"), OwnBackend},
		"RAID of SATA disks":       {stack("software RAID (raid1)", disk("SATA disk", ""), disk("SATA disk", "")), OwnBackend},
		"DRBD on a local disk":     {stack("DRBD", disk("NVMe", "Samsung SSD 980")), PooledBackend},
		"Portworx":                 {on("Portworx volume", ""), PooledBackend},
		"ublk":                     {on("ublk device", ""), PooledBackend},
		"unrecognized":             {on("", ""), PooledBackend},
		"unrecognized member":      {stack("LVM volume", disk("NVMe", "Samsung SSD 980"), disk("", "")), PooledBackend},
		"raw device mapping":       {on("SCSI disk", "NETAPP LUN C-Mode"), PooledBackend},
		"array behind SAS":         {on("SAS disk", "DellEMC ME5"), PooledBackend},
		"array of a drive maker":   {on("SAS disk", "HITACHI OPEN-V"), PooledBackend},
		"iSCSI passed to a guest":  {on("virtio SCSI disk", "IET VIRTUAL-DISK"), PooledBackend},
		"SCSI without a model":     {on("SCSI disk", ""), PooledBackend},
		"iSCSI with a local model": {on("iSCSI disk", "SEAGATE ST4000NM0023"), PooledBackend},
		"Hetzner":                  {on("virtio SCSI disk", "HC Volume"), HiddenBackend},
		"loop device on tmpfs":     {Volume{Device: disk("loop device", ""), Below: []Layer{{FileSystem: "tmpfs"}}}, HiddenBackend},
		"SAS drive":                {on("SAS disk", "SEAGATE ST4000NM0023"), OwnBackend},
		"RAID controller":          {on("SCSI disk", "DELL PERC H730P Mini"), OwnBackend},
		"tmpfs":                    {Volume{FileSystem: "tmpfs"}, OwnBackend},
		"EBS":                      {on("NVMe", "Amazon Elastic Block Store"), OwnBackend},
		"Google Cloud":             {on("virtio SCSI disk", "Google PersistentDisk"), OwnBackend},
		"Oracle Cloud":             {on("iSCSI disk", "ORACLE BlockVolume"), OwnBackend},
	} {
		if got, _ := tt.volume.Backend(); got != tt.want {
			t.Errorf("%s: backend %d, want %d", name, got, tt.want)
		}
	}
}
