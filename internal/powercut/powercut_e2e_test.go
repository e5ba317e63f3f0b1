//go:build e2e && linux

package powercut

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

// writeDir makes a process of this test binary a writer in the directory that it names, until it is
// killed.
const writeDir = "STOREBENCH_TEST_WRITE_DIR"

func TestMain(m *testing.M) {
	faultfs.ServeIfChild()
	if dir := os.Getenv(writeDir); dir != "" {
		err := Write(context.Background(), Task{Dir: dir, Version: "test", SyncInterval: DefaultSyncInterval}, func(l Line) {
			text, err := l.Encode()
			if err == nil {
				_, err = os.Stdout.Write(text)
			}
			if err != nil {
				panic(err)
			}
		})
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(volumetest.Run(m.Run))
}

// disk is a volume whose power can be cut, with what it does wrong.
type disk struct {
	block *faultfs.Block
	// over are faults of a file system over it; nil for none.
	over []faultfs.Fault
}

// cut makes a test, kills its writer after that time, and cuts the power. What the log has is added. An
// error is that of a file system that cannot be mounted any more.
func (d disk) cut(t *testing.T, log *bytes.Buffer, after time.Duration) error {
	t.Helper()
	dir, unmount := d.block.Path(), func() {}
	if d.over != nil {
		file, err := faultfs.NewFile(t.Context(), faultfs.FileConfig{Backing: dir, Faults: d.over})
		if err != nil {
			t.Fatal(err)
		}
		dir, unmount = file.Path(), func() {
			if err := file.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	told := &telling{began: make(chan struct{})}
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), writeDir+"="+dir), told, os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-told.began:
	case err := <-ended:
		t.Fatalf("the writer ended: %v", err)
	}
	<-time.After(after)
	_ = cmd.Process.Kill()
	<-ended
	unmount()
	log.Write(told.text.Bytes())
	return d.block.PowerCut(t.Context())
}

// telling is what a writer tells.
type telling struct {
	text  bytes.Buffer
	began chan struct{} // closed at the first line
}

func (l *telling) Write(p []byte) (int, error) {
	if l.text.Len() == 0 {
		close(l.began)
	}
	return l.text.Write(p)
}

// verified is what verifying says on the disk.
func (d disk) verified(t *testing.T, log []byte) *Result {
	t.Helper()
	r, err := Verify(t.Context(), d.block.Path(), read(t, log))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// diskKind is a disk that must be found, or an honest one, which must not be blamed.
type diskKind struct {
	name      string
	all, over string // faults
	want      Status
}

var disks = []diskKind{
	{"honest", "", "", Kept},
	{"drops every flush", "lie", "", Lost},
	{"drops the sync of directories", "", "fsyncdir nothing", Lost},
}

// mostCuts is the maximum number of power cuts per disk.
const mostCuts = 10

// cutTally is the result of the power cuts of one disk.
type cutTally struct {
	Cuts       int
	Lost       bool   // an acknowledged write was lost
	MountError string // the file system could not be mounted after a cut
	Untested   int    // cuts that Verify did not recognize as one
}

// cutUntilLoss cuts the power of a new disk until an acknowledged write is lost, at most the given number of times.
func (kind diskKind) cutUntilLoss(t *testing.T, most int) cutTally {
	var a cutTally
	d := disk{block: volumetest.Block(t, faultfs.BlockConfig{Size: 2 << 30, Faults: faults(t, kind.all)}), over: faults(t, kind.over)}
	var log bytes.Buffer
	for a.Cuts < most && !a.Lost {
		a.Cuts++
		if err := d.cut(t, &log, time.Second+rand.N(2*time.Second)); errors.Is(err, unix.EBUSY) {
			t.Fatalf("its power could not be cut, which says nothing of the disk: %v", err)
		} else if err != nil {
			a.Lost, a.MountError = true, err.Error()
			return a
		}
		r := d.verified(t, log.Bytes())
		a.Lost = len(r.Of(Lost)) > 0
		a.Untested = len(r.Of(Untested))
	}
	return a
}

// faults are those of a text; nil for none.
func faults(t *testing.T, text string) []faultfs.Fault {
	if text == "" {
		return nil
	}
	return volumetest.Faults(t, text)
}

// An honest disk keeps everything across a power cut, and a disk that drops flushes is caught.
func TestPowerCut(t *testing.T) {
	for _, kind := range disks {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			most := mostCuts
			if kind.want == Kept {
				most = 1
			}
			if a := kind.cutUntilLoss(t, most); a.Lost != (kind.want == Lost) || a.Untested > 0 {
				t.Errorf("%+v", a)
			}
		})
	}
}
