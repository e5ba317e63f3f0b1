package powercut

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// disk is a volume whose power can be cut, with what it does wrong.
type disk struct {
	block *slowvolume.Block
	// late are faults that begin at a random moment of each test.
	late []slowvolume.Fault
	// over are faults of a file system over it; nil for none.
	over []slowvolume.Fault
}

// cut makes a test, kills its writer after that time, and cuts the power. What the log has is added. An
// error is that of a file system that cannot be mounted any more.
func (d disk) cut(t *testing.T, log *bytes.Buffer, after time.Duration) error {
	t.Helper()
	dir, unmount := d.block.Path(), func() {}
	if d.over != nil {
		file, err := slowvolume.NewFile(t.Context(), slowvolume.FileConfig{Backing: dir, Faults: d.over})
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
	if d.late != nil {
		lies := rand.N(after)
		<-time.After(lies)
		after -= lies
		if err := d.block.SetFaults(d.late...); err != nil {
			t.Fatal(err)
		}
	}
	<-time.After(after)
	_ = cmd.Process.Kill()
	<-ended
	unmount()
	log.Write(told.text.Bytes())
	if err := d.block.PowerCut(t.Context()); err != nil {
		return err
	}
	if d.late != nil {
		return d.block.SetFaults()
	}
	return nil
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
	name            string
	all, late, over string // faults
	want            Status
}

var disks = []diskKind{
	{"honest", "", "", "", Kept},
	{"drops every flush", "lie", "", "", Lost},
	{"drops every flush since a random moment", "", "lie", "", Lost},
	{"drops the sync of directories", "", "", "fsyncdir nothing", Lost},
}

var fileSystems = []string{"ext4", "xfs", "btrfs"}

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
func (kind diskKind) cutUntilLoss(t *testing.T, fs string, most int) cutTally {
	var a cutTally
	d := disk{block: slowtest.Block(t, slowvolume.BlockConfig{FS: fs, Size: 2 << 30, Faults: faults(t, kind.all)}), late: faults(t, kind.late), over: faults(t, kind.over)}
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
func faults(t *testing.T, text string) []slowvolume.Fault {
	if text == "" {
		return nil
	}
	return slowtest.Faults(t, text)
}

// long skips a test that starts other programs and waits for them.
func long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it waits for disks and servers")
	}
}

// TestRehearsal cuts the power of simulated disks: of honest ones once, and of others until they are found.
func TestRehearsal(t *testing.T) {
	long(t)
	for _, fs := range fileSystems {
		for _, kind := range disks {
			t.Run(fs+" "+kind.name, func(t *testing.T) {
				t.Parallel()
				most := mostCuts
				if kind.want == Kept {
					most = 1
				}
				if a := kind.cutUntilLoss(t, fs, most); a.Lost != (kind.want == Lost) || a.Untested > 0 {
					t.Errorf("%+v", a)
				}
			})
		}
	}
}
