package runner

import (
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// mayWriteIn reports whether dir is a directory whose permissions let this user list and create files.
func mayWriteIn(dir string) bool {
	return unix.Access(dir+string(filepath.Separator), unix.R_OK|unix.W_OK|unix.X_OK) == nil
}

// otherOwner returns the name of the user who owns dir, or the parent that hides it. It returns "" for this user, and
// for one who has no name.
func otherOwner(dir string) string {
	var stat unix.Stat_t
	for unix.Stat(dir, &stat) != nil {
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
	owner, err := user.LookupId(strconv.FormatUint(uint64(stat.Uid), 10))
	if err != nil || int(stat.Uid) == os.Geteuid() {
		return ""
	}
	return owner.Username
}
