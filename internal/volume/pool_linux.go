package volume

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// poolBelow is the directory in /sys of the thin pool that the device with a directory stands on; empty for none.
func (k kernel) poolBelow(dir string, depth int) string {
	parts, _ := os.ReadDir(filepath.Join(dir, "slaves"))
	for _, part := range parts {
		below := k.sysName(part.Name())
		if kindOf(below) == thinPool {
			return below
		}
		if depth < maxLayers {
			if pool := k.poolBelow(below, depth+1); pool != "" {
				return pool
			}
		}
	}
	return ""
}

// dmsetups are where the program may lie that asks the kernel about mapped devices. It is run as root, so PATH is not asked.
var dmsetups = []string{"/usr/sbin/dmsetup", "/sbin/dmsetup"}

// poolWait is how long it may take.
const poolWait = 5 * time.Second

// roomOfPool is the size and the free bytes of the thin pool with a directory in /sys. Only root is told.
func roomOfPool(dir string) (size, free int64, known bool) {
	ctx, cancel := context.WithTimeout(context.Background(), poolWait)
	defer cancel()
	for _, program := range dmsetups {
		ask := exec.CommandContext(ctx, program, "status", "--noflush", "--", readLine(filepath.Join(dir, "dm/name")))
		ask.Dir, ask.Env = "/", []string{}
		status, _ := ask.Output()
		// The kernel's Documentation/admin-guide/device-mapper/thin-provisioning.rst has the fields.
		var sectors, used, blocks, other uint64
		if _, err := fmt.Sscanf(strings.TrimSpace(string(status)), "0 %d thin-pool %d %d/%d %d/%d", &sectors, &other, &other, &other, &used, &blocks); err == nil && blocks > 0 {
			return times(sectors, 512), times(blocks-min(used, blocks), sectors/blocks*512), true
		}
	}
	return 0, 0, false
}

// addPool lets the room of a thin pool below the volume count where it is less than the file system's.
func (f *Facts) addPool(k kernel) {
	pool := k.poolBelow(k.sysName(f.Device.Disk), 0)
	if pool == "" {
		return
	}
	switch size, free, known := roomOfPool(pool); {
	case !known:
		f.Notes = append(f.Notes, "what its thin pool has left is not known without root and dmsetup; a full pool stops all of its volumes, and lvs shows it")
	case free < f.AvailableBytes:
		f.SizeBytes, f.FreeBytes, f.AvailableBytes, f.OfPool = min(f.SizeBytes, size), free, free, true
	}
}
