//go:build unix && !linux

package userfile

// hasACL returns false, because only on Linux do the group mode bits reflect an ACL.
func hasACL() bool { return false }
