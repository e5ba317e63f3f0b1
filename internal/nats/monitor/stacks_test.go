package monitor

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The goroutineDump are those of nats-server 2.12.4 and 2.15.3, shortened.
const goroutineDump = `goroutine 12 [syscall, 2 minutes]:
syscall.Syscall(0x4a, 0x12, 0x0, 0x0)
	/go/src/syscall/syscall_linux.go:74 +0x25
internal/poll.(*FD).Fsync(0xc0001)
	/go/src/internal/poll/fd_fsync_posix.go:18 +0x1a
os.(*File).Sync(0xc0001)
	/go/src/os/file_posix.go:170 +0x4e
github.com/nats-io/nats-server/v2/server.(*msgBlock).flushPendingMsgsLocked(0xc0001)
	github.com/nats-io/nats-server/v2@v2.15.3/server/filestore.go:7705 +0x4a
github.com/nats-io/nats-server/v2/server.(*fileStore).syncBlocks(0xc0001)
	github.com/nats-io/nats-server/v2@v2.15.3/server/filestore.go:7800 +0x4a
created by time.goFunc
	/go/src/time/sleep.go:215 +0x2d

goroutine 13 [sync.Mutex.Lock, 1 minutes]:
internal/sync.runtime_SemacquireMutex(0x0, 0x0, 0x0)
	/go/src/runtime/sema.go:95 +0x25
sync.(*Mutex).Lock(...)
	/go/src/sync/mutex.go:46
github.com/nats-io/nats-server/v2/server.(*raft).processVoteRequest(0xc0002, 0xc0003)
	github.com/nats-io/nats-server/v2@v2.15.3/server/raft.go:4900 +0x4a

goroutine 14 [chan receive]:
github.com/nats-io/nats-server/v2/server.(*fileStore).writeFullState(0xc0001)
	github.com/nats-io/nats-server/v2@v2.12.4/server/filestore.go:9342 +0x4a

goroutine 15 [chan receive]:
github.com/nats-io/nats-server/v2/server.(*diskIOSemaphore).acquire(0xc0001)
	github.com/nats-io/nats-server/v2@v2.15.3/server/dios.go:42 +0x4a
github.com/nats-io/nats-server/v2/server.(*fileStore).writeFullState(0xc0001)
	github.com/nats-io/nats-server/v2@v2.15.3/server/filestore.go:12353 +0x4a

goroutine 16 [chan receive]:
github.com/nats-io/nats-server/v2/server.(*Server).WaitForShutdown(0xc0001)
	github.com/nats-io/nats-server/v2@v2.15.3/server/server.go:2700 +0x4a

goroutine 17 [runnable]:
github.com/nats-io/nats-server/v2/server.(*client).readLoop(0xc0001)
	github.com/nats-io/nats-server/v2@v2.15.3/server/client.go:1400 +0x4a

goroutine 18 [IO wait]:
internal/poll.runtime_pollWait(0x7f, 0x72)
	/go/src/runtime/netpoll.go:351 +0x85
github.com/nats-io/nats-server/v2/server.(*client).readLoop(0xc0001)
	github.com/nats-io/nats-server/v2@v2.15.3/server/client.go:1400 +0x4a
`

func TestStacks(t *testing.T) {
	got, err := parseStacks(strings.NewReader(goroutineDump))
	if err != nil {
		t.Fatal(err)
	}
	want := &Stacks{
		Goroutines: 7, Runnable: 1,
		Disk:      Sites{{"(*msgBlock).flushPendingMsgsLocked", "fsync", 1}},
		Semaphore: Sites{{Function: "(*fileStore).writeFullState", Count: 2}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if _, err := parseStacks(strings.NewReader("<html>")); err == nil {
		t.Error("HTML was parsed as stacks")
	}
}

// A write to a non-blocking pipe waits in the Go poller, not in a system call.
func TestLogging(t *testing.T) {
	for state, want := range map[string]bool{"syscall": true, "IO wait": true, "runnable": false} {
		got, err := parseStacks(strings.NewReader("goroutine 7 [" + state + "]:\nos.(*File).Write(0x1)\n" + serverPackage + "(*Server).Warnf.func1(0x1)\n"))
		if err != nil || got.Logging() != want {
			t.Errorf("%s: parseStacks = %+v, %v; want Logging() = %v", state, got, err, want)
		}
	}
}
