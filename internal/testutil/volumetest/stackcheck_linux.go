package volumetest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// stackCheckTimeout bounds a check, in case the stack hangs.
const stackCheckTimeout = 5 * time.Minute

// Both scripts run in process 1 of new mount, network and PID namespaces, so every mount and
// daemon ends with it. The fixed paths keep the host's directory names out of the mount table.
const (
	setupScript = `
scratch=$1 job=$2 storebench=$3 uid=65534
shift 3
exec 3>&1 >&2
retry() { until "$@"; do sleep 0.2; done; }
mount -t proc proc /proc
ip link set lo up
cd "$scratch"
chmod 755 .
mkdir -p store volume pod/data pod/job pod/tmp pod/proc pod/sys pod/dev
chown $uid:$uid store volume pod/tmp "$job"
cp "$storebench" pod/storebench
mount --bind "$job" pod/job
mount -t tmpfs tmpfs /run
mkdir /run/stack
mount --no-canonicalize --rbind . /run/stack
cd /run/stack
export HOME=$PWD TMPDIR=$PWD
`
	// The pod sees neither the stack's processes nor its network traffic.
	podScript = `
retry mountpoint -q volume
retry dd if=/dev/zero of=volume/ready count=1 conv=fsync status=none
rm volume/ready
mount --bind volume pod/data
mount --rbind /sys pod/sys
touch pod/dev/null
mount --bind /dev/null pod/dev/null
for dir in /bin /lib* /usr; do
	mkdir pod$dir
	mount --bind -o ro $dir pod$dir
done
mount --rbind pod pod
unshare --pid --net --fork --mount-proc=pod/proc chroot --userspec=$uid:$uid --groups= pod env -i HOME=/tmp \
	/bin/sh -ec 'cd /job; grep " /data " /proc/self/mountinfo >mountinfo; exec /storebench check /data --json -o json=result.json "$@"' sh "$@" >&3
`
)

// StackResult is what storebench check reported on a stack.
type StackResult struct {
	Verdict results.Status `json:"verdict"`
	Cause   string         `json:"cause"`
	Volume  struct {
		FileSystem string `json:"file_system"`
		Durability string `json:"durability"`
	} `json:"volume"`

	ExitCode  int    `json:"-"`
	Version   string `json:"-"` // of the stack's software
	Mountinfo string `json:"-"` // the volume's line in the pod's /proc/self/mountinfo
	File      []byte `json:"-"` // the result file

	findings []evaluate.Finding
}

// Check starts the stack, runs "storebench check /data --json" with args as an unprivileged
// user, and removes the stack. dir is the command's working directory, and is given to that
// user. Check returns an error if a program is missing or storebench prints no summary.
func (s Stack) Check(ctx context.Context, storebench, dir string, args ...string) (r StackResult, err error) {
	if err := s.checkPrerequisites(); err != nil {
		return r, err
	}
	ctx, cancel := context.WithTimeout(ctx, stackCheckTimeout)
	defer cancel()
	version, err := exec.CommandContext(ctx, "sh", "-c", s.version).CombinedOutput()
	if err != nil {
		return r, fmt.Errorf("%s: %w\n%s", s.version, err, version)
	}
	r.Version = string(regexp.MustCompile(`\d+(\.\d+)+`).Find(version))

	scratch, err := os.MkdirTemp("", "stack-")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-euc", setupScript + s.mount + podScript, "sh", scratch, dir, storebench}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID | syscall.CLONE_NEWNET,
		Unshareflags: syscall.CLONE_NEWNS, // also makes all mounts private
		Pdeathsig:    syscall.SIGKILL,
	}
	var log bytes.Buffer
	cmd.Stderr = &log
	cmd.WaitDelay = 10 * time.Second
	summary, runErr := cmd.Output()
	if err := json.Unmarshal(summary, &r); err != nil {
		tail := log.Bytes()[max(0, log.Len()-4096):]
		return r, fmt.Errorf("no summary: %w\n%s", errors.Join(ctx.Err(), runErr, err), tail)
	}
	mountinfo, err := os.ReadFile(filepath.Join(dir, "mountinfo"))
	if err != nil {
		return r, err
	}
	r.File, err = os.ReadFile(filepath.Join(dir, "result.json"))
	if err != nil {
		return r, err
	}
	file, err := results.Read("result.json", bytes.NewReader(r.File))
	if err != nil {
		return r, err
	}
	r.ExitCode = cmd.ProcessState.ExitCode()
	r.Mountinfo = string(mountinfo)
	r.findings = evaluate.OfCheck(file.Check).Verdict.Findings
	return r, nil
}

// checkPrerequisites returns an error unless the stack's programs are installed and the process is
// root.
func (s Stack) checkPrerequisites() error {
	var missing []string
	for _, p := range append([]program{{"ip", "iproute2"}, {"unshare", "util-linux"}}, s.needs...) {
		if _, err := exec.LookPath(p.name); err != nil {
			missing = append(missing, p.pkg)
		}
	}
	switch {
	case len(missing) > 0:
		return fmt.Errorf("not run: install %s", strings.Join(missing, ", "))
	case os.Geteuid() != 0:
		return errors.New("not run: needs root")
	}
	return nil
}

// Expected describes the results that Verify accepts.
func (s Stack) Expected() string {
	verdict := map[string]string{assumed: "no file system finding", unsupported: "never PASS", notDurable: "FAIL, exit 3"}
	return fmt.Sprintf("%s, %s: %s", s.FileSystem, s.Durability, verdict[s.Durability])
}

// Verify returns an error if r is wrong for the stack. No condition depends on the speed of the
// machine.
func (s Stack) Verify(r StackResult) error {
	namesCause := strings.Contains(strings.ToLower(r.Cause), s.Cause)
	tooSlow := slices.ContainsFunc(r.findings, func(f evaluate.Finding) bool { return f.Threshold != nil && f.Outcome == evaluate.Failed })
	switch {
	case r.Volume.FileSystem != s.FileSystem || r.Volume.Durability != s.Durability:
		return fmt.Errorf("want %s, %s", s.FileSystem, s.Durability)
	case s.Durability == assumed && slices.ContainsFunc(r.findings, evaluate.Finding.AboutDurability):
		return errors.New("want no file system finding")
	case s.Durability == notDurable && (r.Verdict != results.Fail || r.ExitCode != 3):
		return errors.New("want FAIL, exit 3")
	case s.Durability == unsupported && !slices.ContainsFunc(r.findings, evaluate.Finding.IsProblem):
		return errors.New("want at best WARN")
	case !namesCause && (s.Durability == notDurable || !tooSlow):
		return fmt.Errorf("want %q in the cause %q", s.Cause, r.Cause)
	}
	return nil
}

// String returns the values that Verify compares.
func (r StackResult) String() string {
	return fmt.Sprintf("%s, %s: %s, exit %d", r.Volume.FileSystem, r.Volume.Durability, strings.ToUpper(r.Verdict.String()), r.ExitCode)
}
