package userfile

import "golang.org/x/sys/unix"

// listed says whether the working directory has an access list, by which more users than its
// owner and its group may write to it.
func listed() bool {
	_, err := unix.Getxattr(".", "system.posix_acl_access", nil)
	return err == nil
}
