package system

import "testing"

// Only a prefix of the name counts.
func TestOverNetwork(t *testing.T) {
	for name, want := range map[string]bool{
		"nfs4": true, "fuse.sshfs": true, "fuse.mount-s3": true, "fuse.mfs": true, "9p": true,
		"ext4": false, "ntfs3": false, "ramfs": false, "fuse.unionfs": false, "fuse.s": false, "virtiofs": false, "": false,
	} {
		if got := IsNetwork(name); got != want {
			t.Errorf("%q over a network: %v", name, got)
		}
	}
}
