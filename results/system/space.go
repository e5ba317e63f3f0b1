package system

// Free is the free space of a volume.
type Free struct {
	// Bytes leaves out what is reserved for root.
	Bytes int64 `json:"bytes"`
	// Size is that of the whole volume in bytes, as it is now: some grow while in use.
	Size int64 `json:"size_bytes"`
	// Pool is what the bytes are of, where that has less left than the file system: ThinPool, LoopPool or QuotaPool.
	Pool string `json:"pool,omitempty"`
	// Inodes is how many more files fit. It means nothing unless InodesKnown:
	// btrfs, for one, has no fixed number.
	Inodes      int64 `json:"inodes"`
	InodesKnown bool  `json:"inodes_known"`
}

// The kinds of pool. A volume takes its blocks from one as it writes, and can promise more than that has.
const (
	// ThinPool is LVM's. When it is full the writes of all its volumes wait, and then fail.
	ThinPool = "thin pool"
	// LoopPool is the file system that holds the sparse file of a loop device.
	LoopPool = "loop file's volume"
	// QuotaPool is the limit of a btrfs subvolume.
	QuotaPool = "quota group"
)

// Available returns the label for Bytes, which names the pool if the value differs from df's.
func (f Free) Available() string {
	if f.Pool != "" {
		return "available in its " + f.Pool
	}
	return "available"
}
