package volume

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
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

var (
	// dmsetups are where the program may lie that asks the kernel about mapped devices. It is run as root, so PATH is not asked.
	dmsetups = []string{"/usr/sbin/dmsetup", "/sbin/dmsetup"}
	// dmControl is the device through which it asks. It would make one that is missing.
	dmControl = "/dev/mapper/control"
	// poolWait is how long it may take.
	poolWait = 5 * time.Second
	// asking is full while it runs. No signal ends it while the pool's disk stands still, and one such process is enough.
	asking = make(chan struct{}, 1)
)

// statusOf is what dmsetup tells of a mapped device; empty where it does not, or not in time.
func statusOf(name string) string {
	at := slices.IndexFunc(dmsetups, func(program string) bool { return unix.Access(program, unix.X_OK) == nil })
	if at < 0 || unix.Access(dmControl, unix.W_OK) != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), poolWait)
	defer cancel()
	ask, told := exec.CommandContext(ctx, dmsetups[at], "status", "--noflush", "--", name), make(chan []byte, 1)
	ask.Dir, ask.Env = "/", []string{}
	select {
	case asking <- struct{}{}:
	case <-ctx.Done():
		return ""
	}
	go func() {
		status, _ := ask.Output()
		<-asking
		told <- status
	}()
	select {
	case status := <-told:
		return strings.TrimSpace(string(status))
	case <-ctx.Done():
		return ""
	}
}

// roomOfPool is the size and the free bytes of the thin pool with a directory in /sys. Only root is told.
func roomOfPool(dir string) (size, free int64, known bool) {
	// The kernel's Documentation/admin-guide/device-mapper/thin-provisioning.rst has the fields.
	var sectors, used, blocks, other uint64
	status := statusOf(readLine(filepath.Join(dir, "dm/name")))
	if _, err := fmt.Sscanf(status, "0 %d thin-pool %d %d/%d %d/%d", &sectors, &other, &other, &other, &used, &blocks); err != nil || blocks == 0 {
		return 0, 0, false
	}
	return times(sectors, 512), times(blocks-min(used, blocks), sectors/blocks*512), true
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
