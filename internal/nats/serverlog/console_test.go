package serverlog

import (
	"strings"
	"testing"
	"time"
)

// TestConsoles: lines as zerolog 1.34, zap 1.27, logrus 1.9 and Go's slog print them, on a terminal and to a file.
func TestConsoles(t *testing.T) {
	const text = "Filestore [ORDERS] WriteFullState took 1m6.1s (73 bytes)"
	second := time.Date(2026, 12, 23, 0, 43, 47, 0, time.UTC)
	for line, at := range map[string]time.Time{
		"12:43AM WRN " + text + " service=nats":                              {},
		"2026-12-23T00:43:47Z WRN main.go:25 > " + text + ` service="na ts"`: second,
		"<nil> WRN " + text: {},
		"\x1b[90m12:43AM\x1b[0m \x1b[33mWRN\x1b[0m \x1b[1m" + text + "\x1b[0m \x1b[36mservice=\x1b[0mnats":                                               {},
		"\x1b[90m2026-12-23T00:43:47Z\x1b[0m \x1b[33mWRN\x1b[0m \x1b[1mmain.go:25\x1b[0m\x1b[36m >\x1b[0m \x1b[1m" + text + "\x1b[0m \x1b[36mn=\x1b[0m7": second,
		"2026-12-23T00:43:47.033Z\tWARN\tnats\tloggers/main.go:32\t" + text + "\t{\"service\": \"nats\"}":                                                second.Add(33 * time.Millisecond),
		"2026-12-23T00:43:47.033Z\t\x1b[33mWARN\x1b[0m\tloggers/main.go:35\t" + text:                                                                     second.Add(33 * time.Millisecond),
		"1.7979866270333052e+09\twarn\tloggers/main.go:40\t" + text + "\t{\"n\": 1}":                                                                     second.Add(33305168 * time.Nanosecond),
		"2026/12/23 00:43:47 WARN " + text + " service=nats":                                                                                             second,
		"time=2026-12-23T00:43:47.033Z level=WARN msg=\"" + text + "\" service=nats":                                                                     second.Add(33 * time.Millisecond),
		"\x1b[33mWARN\x1b[0m[0000] " + text + "  \x1b[33mservice\x1b[0m=nats":                                                                            {},
	} {
		e := Parse(line)
		if e.Kind != StateWriteSlow || e.Level != Warning || e.Foreign || e.Text != text || e.Source != "" || e.Bytes != 73 || !e.At.Truncate(time.Microsecond).Equal(at.Truncate(time.Microsecond)) {
			t.Errorf("%q: %+v", line, e)
		}
	}
	for _, line := range []string{"12:43AM WRN the cache is cold service=web", "ERROR 7 tests failed", "2026-12-23T00:43:47.033Z\tERROR\thttp/x.go:3\tno route"} {
		if e := Parse(line); !e.Foreign || e.Kind != Other {
			t.Errorf("another program's line is taken for nats-server's: %+v", e)
		}
	}
}

// TestManagers: what systemd and the kernel say of a server's end; the formats are those of systemd 252 and Linux 6.1.
func TestManagers(t *testing.T) {
	const head = "May 02 03:11:02 host1 "
	for line, want := range map[string]Event{
		"systemd[1]: nats-server.service: Main process exited, code=killed, status=9/KILL":                             {Kind: UnitFailed, Subject: "9/KILL"},
		"systemd[1]: nats-server.service: Main process exited, code=exited, status=1/FAILURE":                          {Kind: UnitFailed, Subject: "1/FAILURE"},
		"systemd[1]: nats.service: A process of this unit has been killed by the OOM killer.":                          {Kind: UnitFailed, Subject: "oom-kill"},
		"systemd[1]: nats@2.service: Failed with result 'oom-kill'.":                                                   {Kind: UnitFailed, Subject: "oom-kill"},
		"systemd[1]: nats-server.service: State 'stop-sigterm' timed out. Killing.":                                    {Kind: UnitFailed, Subject: "timeout"},
		"systemd[1]: nats-server.service: Scheduled restart job, restart counter is at 3.":                             {Kind: UnitRestarted, Count: 3},
		"kernel: Out of memory: Killed process 812 (nats-server) total-vm:9000000kB, anon-rss:7000000kB, file-rss:0kB": {Kind: UnitFailed, Subject: "oom-kill"},
		"kernel: Memory cgroup out of memory: Killed process 812 (nats-server) total-vm:9000000kB, anon-rss:7000000kB": {Kind: UnitFailed, Subject: "oom-kill"},
		"systemd[1]: nginx.service: Failed with result 'oom-kill'.":                                                    {Kind: Other},
		"kernel: Out of memory: Killed process 812 (java) total-vm:9000000kB":                                          {Kind: Other},
		"systemd[1]: nats-server.service: Main process exited, code=exited, status=0/SUCCESS":                          {Kind: Other},
		"natsbridge[7]: nats-server.service: I heard that it Failed with result 'oom-kill'.":                           {Kind: Other},
		"systemd[1]: nats-server.service: Consumed 3min 12.291s CPU time.":                                             {Kind: Other},
	} {
		e := Parser{Now: time.Date(2026, 5, 3, 0, 0, 0, 0, time.UTC)}.Parse(head + line)
		if e.Kind != want.Kind || e.Subject != want.Subject || e.Count != want.Count || e.Foreign != (want.Kind == Other) || e.At.IsZero() {
			t.Errorf("%q: %+v", line, e)
		}
	}
}

// TestStack: the lines behind a panic are of it, however they were collected, and name the functions of nats-server.
func TestStack(t *testing.T) {
	const stack = `panic: runtime error: index out of range [3] with length 3 [recovered]
	panic: runtime error: index out of range [3] with length 3
[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x8d1b2a]
goroutine 41 gp=0xc000582a80 m=7 mp=0xc000480008 [running]:
github.com/nats-io/nats-server/v2/server.(*fileStore).recoverFullState(0xc00021c008, {0xc0001, 0x5, 0x5})
	/home/runner/work/nats-server/server/filestore.go:1990 +0x1d05
github.com/nats-io/nats-server/v2/server.newFileStoreWithCreated(...)
	/home/runner/work/nats-server/server/filestore.go:455
main.main()
	/home/runner/work/nats-server/main.go:143 +0x3e5
created by github.com/nats-io/nats-server/v2/server.(*Server).startGoRoutine in goroutine 1
rax    0x0
exit status 2`
	for _, head := range []string{"", "2026-05-02T03:11:02.100000000Z stderr F ", "[pod/nats-0/nats] "} {
		var functions []string
		log := head + strings.ReplaceAll(stack, "\n", "\n"+head) + "\n" + head + "[1] 2026/05/02 03:11:09.100000 [INF] Server is ready"
		if err := (Parser{}).Read(strings.NewReader(log), func(e Event) {
			if e.Kind != Panic && e.Kind != Stack && e.Kind != Ready {
				t.Errorf("%q: %+v", head, e)
			}
			if e.Kind == Stack && e.Subject != "" {
				functions = append(functions, e.Subject)
			}
		}); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(functions, " "); got != "(*fileStore).recoverFullState newFileStoreWithCreated (*Server).startGoRoutine" {
			t.Errorf("%q: functions %s", head, got)
		}
	}
}
