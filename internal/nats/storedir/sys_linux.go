package storedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// user is the identity with which the server opens files. The zero value is root.
type user struct {
	uid, gid uint32
	// anyMember is set while uid could be any member of the group. The first file that is not
	// group-writable settles it.
	anyMember bool
}

// serverUser returns uid or, if that is nil, the owner of the store. The user counts as a member of
// the store's group if that group may write, as with fsGroup in Kubernetes. A server that runs on
// another user's store has rights that modes do not show, as with all_squash in NFS, and is treated
// as that user.
func serverUser(store *os.Root, uid *uint32) user {
	info, err := store.Lstat(".")
	if err != nil {
		return user{}
	}
	stat := info.Sys().(*syscall.Stat_t)
	switch {
	case uid != nil && (*uid == 0 || stat.Mode&unix.S_IWGRP != 0):
		return user{uid: *uid, gid: stat.Gid}
	case uid != nil && stat.Uid == 0:
		return user{uid: *uid, gid: *uid}
	}
	const fsGroup = unix.S_ISGID | unix.S_IWGRP // set by the kubelet; the server's new files are private
	return user{uid: stat.Uid, gid: stat.Gid, anyMember: uid == nil && stat.Uid != 0 && stat.Mode&fsGroup == fsGroup}
}

// checkAccess returns why u cannot read or write a file, or "" if it can. ACLs are ignored.
func (u *user) checkAccess(info fs.FileInfo) string {
	stat, perm := info.Sys().(*syscall.Stat_t), info.Mode()
	if u.anyMember && stat.Uid != 0 && perm&unix.S_IWGRP == 0 { // root's files may come from a restore
		u.uid, u.anyMember = stat.Uid, false
	}
	if stat.Uid == u.uid {
		perm >>= 6
	} else if stat.Gid == u.gid {
		perm >>= 3
	}
	if !info.IsDir() {
		perm |= unix.X_OK
	}
	const readable = unix.R_OK | unix.X_OK
	access := "writable"
	switch {
	case u.uid == 0, perm&0o7 == 0o7:
		return ""
	case perm&readable != readable:
		access = "readable"
	}
	return fmt.Sprintf("not %s by user %d (owner %d, mode %04o)", access, u.uid, stat.Uid, info.Mode().Perm())
}

// isIOError reports whether err comes from the device or from corrupt file system metadata.
func isIOError(err error) bool {
	return errors.Is(err, unix.EIO) || errors.Is(err, unix.EUCLEAN) || errors.Is(err, unix.EBADMSG)
}

// disableReadahead advises the kernel not to prefetch from f.
func disableReadahead(f *os.File) {
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM) // only a hint
}
