//go:build unix

package userfile

import (
	"io/fs"
	"os"
	"strconv"
	"syscall"
)

// writableByOthers reports whether an untrusted user can modify dir, which must be the working
// directory. With an ACL, the group bits apply to every user it names. Only a private group (GID
// equal to UID) is assumed to have no other members.
func writableByOthers(dir fs.FileInfo) bool {
	mode, uid, gid := dir.Mode().Perm(), sysStat(dir).Uid, sysStat(dir).Gid
	if !trustedUser(uid) || mode&0o002 != 0 {
		return true
	}
	groupWritable := mode&0o020 != 0
	return groupWritable && (hasACL() || gid != uid)
}

// trustedFile reports whether only a trusted user can have created this directory entry. Others
// could have created a hard link.
func trustedFile(file fs.FileInfo) bool {
	return trustedUser(sysStat(file).Uid) && (file.IsDir() || sysStat(file).Nlink == 1)
}

// trustedUser reports whether uid is the current user, the user who ran sudo, or root. In a
// container, root's files may have another UID, so the owner of / is trusted too.
func trustedUser(uid uint32) bool {
	root, err := os.Stat("/")
	ownsRoot := err == nil && uid == sysStat(root).Uid
	currentUser := int(uid) == os.Geteuid() || isSudoUser(uid)
	return uid == 0 || currentUser || ownsRoot
}

func isSudoUser(uid uint32) bool {
	return os.Geteuid() == 0 && os.Getenv("SUDO_UID") == strconv.FormatUint(uint64(uid), 10)
}

// replaceable reports whether the current user may replace file. In a sticky directory such as
// /tmp, only root and the owners of the file and the directory may.
func replaceable(dir, file fs.FileInfo) bool {
	uid := os.Geteuid()
	if dir.Mode()&fs.ModeSticky == 0 {
		return true
	}
	return uid == 0 || uid == int(sysStat(file).Uid) || uid == int(sysStat(dir).Uid)
}

// sameOwner reports whether file has the same owner as f, which this process created. That may
// differ from the effective UID, because NFS can squash root.
func sameOwner(f *os.File, file fs.FileInfo) bool {
	created, err := f.Stat()
	return err == nil && sysStat(created).Uid == sysStat(file).Uid
}

// copyOwner gives f the owner of the file that it replaces, if permitted.
func copyOwner(f *os.File, old fs.FileInfo) {
	_ = f.Chown(int(sysStat(old).Uid), int(sysStat(old).Gid))
}

func sysStat(file fs.FileInfo) *syscall.Stat_t { return file.Sys().(*syscall.Stat_t) }
