//go:build unix

package userfile

import (
	"io/fs"
	"os"
	"strconv"
	"syscall"
)

// shared says whether others than the user and root can change what lies in a directory, which is
// the working one. Where it has an access list the bits of the group stand for all that it names.
// Only a user's own group, which has his number, is taken to have nobody else in it.
func shared(dir fs.FileInfo) bool {
	mode, uid, gid := dir.Mode().Perm(), status(dir).Uid, status(dir).Gid
	return !trusted(uid) || mode&0o002 != 0 || mode&0o020 != 0 && (listed() || gid != uid)
}

// owned says whether a file can only have been put where it is by the user or root: a second
// name can have been given to it by others.
func owned(file fs.FileInfo) bool {
	return trusted(status(file).Uid) && (file.IsDir() || status(file).Nlink == 1)
}

// trusted says whether a user can do no harm by leading the program elsewhere: the caller, who
// called it by sudo, and root. In a container root's files may belong to another number, as / does.
func trusted(uid uint32) bool {
	top, err := os.Stat("/")
	return uid == 0 || int(uid) == os.Geteuid() || behindSudo(uid) || err == nil && uid == status(top).Uid
}

func behindSudo(uid uint32) bool {
	return os.Geteuid() == 0 && os.Getenv("SUDO_UID") == strconv.FormatUint(uint64(uid), 10)
}

// replaceable says whether the user may put another file in the place of one: in a directory like
// /tmp only its owner may, the directory's, and root.
func replaceable(dir, file fs.FileInfo) bool {
	me := os.Geteuid()
	return dir.Mode()&fs.ModeSticky == 0 || me == 0 || me == int(status(file).Uid) || me == int(status(dir).Uid)
}

// sameOwner says whether a file belongs to whom f does, which the process made: a server of
// files may give those of root to somebody else.
func sameOwner(f *os.File, file fs.FileInfo) bool {
	made, err := f.Stat()
	return err == nil && status(made).Uid == status(file).Uid
}

// keepOwner gives f to the owner of the file that it replaces, as far as the user may.
func keepOwner(f *os.File, old fs.FileInfo) {
	_ = f.Chown(int(status(old).Uid), int(status(old).Gid))
}

func status(file fs.FileInfo) *syscall.Stat_t { return file.Sys().(*syscall.Stat_t) }
