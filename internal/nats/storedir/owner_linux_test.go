package storedir

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"
)

type owned struct {
	fs.FileInfo
	uid, gid uint32
	mode     fs.FileMode
}

func (o owned) Mode() fs.FileMode { return o.mode }
func (o owned) IsDir() bool       { return o.mode.IsDir() }
func (o owned) Sys() any          { return &syscall.Stat_t{Uid: o.uid, Gid: o.gid} }

func TestDenied(t *testing.T) {
	for file, want := range map[owned]string{
		{nil, 1000, 1000, 0o600}: "", {nil, 0, 1000, 0o660}: "", {nil, 0, 1000, fs.ModeDir | 0o770}: "",
		{nil, 0, 0, 0o600}: "read", {nil, 1000, 1000, 0o066}: "read", {nil, 0, 0, fs.ModeDir | 0o766}: "read",
		{nil, 0, 0, 0o644}: "write", {nil, 0, 1000, fs.ModeDir | 0o750}: "write",
	} {
		if got := (&user{uid: 1000, gid: 1000}).denied(file); (got == "") != (want == "") || !strings.Contains(got, want) || new(user).denied(file) != "" {
			t.Errorf("%+v: %q, want %q", file, got, want)
		}
	}
}
