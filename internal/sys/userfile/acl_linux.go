package userfile

import "golang.org/x/sys/unix"

// hasACL reports whether the working directory has an ACL, which may grant write access to users
// other than its owner and group.
func hasACL() bool {
	_, err := unix.Getxattr(".", "system.posix_acl_access", nil)
	return err == nil
}
