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

// FingerprintOf returns the fingerprint of the volume that contains dir. It writes nothing.
func FingerprintOf(dir string) (Fingerprint, error) {
	info, err := Inspect(dir)
	if err != nil {
		return Fingerprint{}, err
	}
	uuid, err := ioctlUUID(dir)
	if err != nil {
		uuid = udevUUID(info.Device.Number)
	}
	return Fingerprint{UUID: uuid, Serials: hostKernel.serials(info.Devices())}, nil
}

// ioctlGetFSUUID is FS_IOC_GETFSUUID from Linux 6.9 (include/uapi/linux/fs.h). It returns a length
// byte followed by the UUID.
const ioctlGetFSUUID = 0x80111500

// ioctlUUID queries the file system for its UUID. x/sys has no wrapper for this ioctl, so a Termios
// serves as a large enough buffer.
func ioctlUUID(dir string) (string, error) {
	f, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var buf *unix.Termios
	err = withFD(f, func(fd int) (err error) {
		buf, err = unix.IoctlGetTermios(fd, ioctlGetFSUUID)
		return err
	})
	if err != nil {
		return "", err
	}
	bytes, err := binary.Append(nil, binary.NativeEndian, buf)
	if err != nil || bytes[0] != 16 {
		return "", errors.Join(errors.New("the file system has no UUID"), err)
	}
	u := hex.EncodeToString(bytes[1:17])
	return strings.Join([]string{u[:8], u[8:12], u[12:16], u[16:20], u[20:]}, "-"), nil
}

// udevUUID returns the UUID in udev's database, or "" without udev, as in most containers.
func udevUUID(number string) string {
	for line := range strings.Lines(linux.ReadString("/run/udev/data/b" + number)) {
		if uuid, ok := strings.CutPrefix(line, "E:ID_FS_UUID="); ok {
			return strings.TrimSpace(uuid)
		}
	}
	return ""
}

// serialFiles are the sysfs files with the serial numbers of virtio, NVMe and SCSI disks.
var serialFiles = []string{"serial", "device/serial", "wwid", "device/wwid"}

// serials returns the sorted serial numbers of the whole disks among devices.
func (k kernel) serials(devices []string) (all []string) {
	for _, name := range devices {
		for _, file := range serialFiles {
			if serial := linux.ReadString(filepath.Join(k.sysDir(name), file)); serial != "" {
				all = append(all, serial)
				break
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
