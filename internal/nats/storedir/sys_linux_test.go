package storedir

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"
)

// ownedFile is a fake fs.FileInfo with an owner, a group and a mode.
type ownedFile struct {
	fs.FileInfo
	uid, gid uint32
	mode     fs.FileMode
}

func (f ownedFile) Mode() fs.FileMode { return f.mode }
func (f ownedFile) IsDir() bool       { return f.mode.IsDir() }
func (f ownedFile) Sys() any          { return &syscall.Stat_t{Uid: f.uid, Gid: f.gid} }

func TestCheckAccess(t *testing.T) {
	for f, want := range map[ownedFile]string{
		{nil, 1000, 1000, 0o600}: "", {nil, 0, 1000, 0o660}: "", {nil, 0, 1000, fs.ModeDir | 0o770}: "",
		{nil, 0, 0, 0o600}: "not readable", {nil, 1000, 1000, 0o066}: "not readable", {nil, 0, 0, fs.ModeDir | 0o766}: "not readable",
		{nil, 0, 0, 0o644}: "not writable", {nil, 0, 1000, fs.ModeDir | 0o750}: "not writable",
	} {
		if got, _, _ := strings.Cut((&user{uid: 1000, gid: 1000}).checkAccess(f), " by "); got != want {
			t.Errorf("%+v: got %q, want %q", f, got, want)
		}
		if got := new(user).checkAccess(f); got != "" {
			t.Errorf("%+v as root: got %q", f, got)
		}
	}
}
