package storedir

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// mounted says what is mounted at a directory, empty when it is one of its parent's volume.
func mounted(d, parent folder) string {
	own, err := statx(d)
	if err != nil {
		return ""
	}
	if own.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT == 0 { // Linux before 5.8
		above, err := statx(parent)
		if err != nil || own.Dev_major == above.Dev_major && own.Dev_minor == above.Dev_minor {
			return ""
		}
	} else if own.Attributes&unix.STATX_ATTR_MOUNT_ROOT == 0 {
		return ""
	}
	all, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return uint64(m.ID) != own.Mnt_id, uint64(m.ID) == own.Mnt_id
	})
	if err != nil || len(all) == 0 {
		return "another volume"
	}
	at := all[0]
	if !strings.HasPrefix(at.Source, "/dev/") { // any other may name a host, a share or a user
		return at.FSType
	}
	return fmt.Sprintf("%s on %s, its directory %s", at.FSType, at.Source, at.Root)
}

// user is as whom a server opens its files; root, unless it is known.
type user struct {
	uid, gid uint32
	member   bool   // any one of the group: the first file that is closed to it shows who
	only     uint32 // who that was
}

// userOf is a user, or else the owner of a store. Either is a member of the store's group where that may write, as with
// Kubernetes' fsGroup. A server that runs on the store of a third user does so with rights that modes do not show, as where NFS
// maps all users to one: it counts as that user.
func userOf(store *os.Root, uid *uint32) user {
	info, err := store.Lstat(".")
	if err != nil {
		return user{}
	}
	top := info.Sys().(*syscall.Stat_t)
	switch {
	case uid != nil && (*uid == 0 || top.Mode&unix.S_IWGRP != 0):
		return user{uid: *uid, gid: top.Gid}
	case uid != nil && top.Uid == 0:
		return user{uid: *uid, gid: *uid}
	}
	const fsGroup = unix.S_ISGID | unix.S_IWGRP // as the kubelet leaves it; a server's new files are its own alone
	return user{uid: top.Uid, gid: top.Gid, member: uid == nil && top.Uid != 0 && top.Mode&fsGroup == fsGroup}
}

// denied says what the user may not do with a file. Access control lists are not read.
func (u *user) denied(info fs.FileInfo) string {
	file, may, verb := info.Sys().(*syscall.Stat_t), info.Mode(), "write"
	if u.member && file.Uid != 0 && may&unix.S_IWGRP == 0 { // what is root's may be of a restore
		u.uid, u.only, u.member = file.Uid, file.Uid, false
	}
	if file.Uid == u.uid {
		may >>= 6
	} else if file.Gid == u.gid {
		may >>= 3
	}
	if !info.IsDir() {
		may |= unix.X_OK
	}
	switch {
	case u.uid == 0, may&7 == 7:
		return ""
	case may&(unix.R_OK|unix.X_OK) != unix.R_OK|unix.X_OK:
		verb = "read"
	}
	return fmt.Sprintf("user %d may not %s it (owner %d, mode %04o)", u.uid, verb, file.Uid, info.Mode().Perm())
}

// notAhead keeps the kernel from reading more of a file than is asked for.
func notAhead(f *os.File) {
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM) // a hint
}

func statx(d folder) (stat unix.Statx_t, err error) {
	f, err := d.root.Open(".")
	if err != nil {
		return stat, err
	}
	defer f.Close()
	err = unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_MNT_ID, &stat)
	return stat, err
}
