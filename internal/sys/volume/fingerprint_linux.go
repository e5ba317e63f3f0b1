package volume

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
)

// FingerprintOf finds out what tells the volume of dir from others. It writes nothing.
func FingerprintOf(dir string) (Fingerprint, error) {
	facts, err := Inspect(dir)
	if err != nil {
		return Fingerprint{}, err
	}
	uuid, err := askUUID(dir)
	if err != nil {
		uuid = udevUUID(facts.Device.Number)
	}
	return Fingerprint{UUID: uuid, Serials: thisKernel.serials(facts.Devices())}, nil
}

// getUUID is FS_IOC_GETFSUUID of Linux 6.9 (include/uapi/linux/fs.h). It answers with a length
// and so many bytes.
const getUUID = 0x80111500

// askUUID asks the file system itself. x/sys has no call for that; this one has room for the
// answer, whose bytes it keeps in their order.
func askUUID(dir string) (string, error) {
	f, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var answer *unix.Termios
	err = withFD(f, func(fd int) (err error) {
		answer, err = unix.IoctlGetTermios(fd, getUUID)
		return err
	})
	if err != nil {
		return "", err
	}
	bytes, err := binary.Append(nil, binary.NativeEndian, answer)
	if err != nil || bytes[0] != 16 {
		return "", errors.Join(errors.New("the file system has no UUID"), err)
	}
	u := hex.EncodeToString(bytes[1:17])
	return strings.Join([]string{u[:8], u[8:12], u[12:16], u[16:20], u[20:]}, "-"), nil
}

// udevUUID is what udev has found on a block device; empty where there is no udev, as in most
// containers.
func udevUUID(number string) string {
	for line := range strings.Lines(linux.Text("/run/udev/data/b" + number)) {
		if uuid, ok := strings.CutPrefix(line, "E:ID_FS_UUID="); ok {
			return strings.TrimSpace(uuid)
		}
	}
	return ""
}

// serialFiles are where disks show what tells them from others of their kind: virtio, NVMe, SCSI.
var serialFiles = []string{"serial", "device/serial", "wwid", "device/wwid"}

// serials are those of the whole disks among devices, in order.
func (k kernel) serials(devices []string) (all []string) {
	for _, name := range devices {
		for _, file := range serialFiles {
			if serial := linux.Text(filepath.Join(k.sysName(name), file)); serial != "" {
				all = append(all, serial)
				break
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
