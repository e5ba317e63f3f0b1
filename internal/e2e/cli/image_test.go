//go:build e2e && linux

package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	"sigs.k8s.io/yaml"

	"storebench/internal/results"
	"storebench/internal/testutil/clitest"
)

// containerScript does what a container runtime does, in a mount namespace of its own. Unlike that
// of make image, the binary under test is linked dynamically, so it also gets the C library.
const containerScript = `
root=$1 data=$2 message=$3 user=$4
shift 4
mount --bind "$root" "$root"
cd "$root"
mkdir -p data proc sys dev/shm lib lib64
touch dev/null dev/termination-log
mount --bind "$data" data
mount --bind "$message" dev/termination-log
mount --bind /dev/null dev/null
mount -t tmpfs tmpfs dev/shm
mount -t proc proc proc
mount --rbind /sys sys
for dir in lib lib64; do [ ! -e /$dir ] || mount --bind -o ro /$dir $dir; done
mount -o remount,bind,ro "$root"
exec chroot --userspec="$user" --groups= "$root" "$@"`

// imageConfig is the part of an image's configuration that starts a container.
type imageConfig struct {
	User            string
	Entrypoint, Env []string
}

// unpackImage builds the image around the binary under test, and returns its root directory.
func unpackImage(t *testing.T) (root string, config imageConfig) {
	t.Helper()
	dir := t.TempDir()
	unpack := exec.Command("bash", "-euo", "pipefail", "-c", `
		go run storebench/deploy/image storebench:test "$1" | tar -x -C "$2"
		mkdir -m 755 "$2/root" && tar -x -f "$2/layer.tar" -C "$2/root"
		cat "$2"/[0-9a-f]*.json`, "bash", clitest.Path, dir)
	o := clitest.Finish(t, unpack)
	var image struct{ Config imageConfig }
	if err := json.Unmarshal([]byte(o.Stdout), &image); err != nil {
		t.Fatalf("%v\n%s", err, o.Stderr)
	}
	return filepath.Join(dir, "root"), image.Config
}

// TestImage runs the job of k8s manifests in the image, as the image's user on a read-only root.
// It runs alone, because its mount namespace would keep the volumes of other tests mounted.
func TestImage(t *testing.T) {
	root, config := unpackImage(t)
	manifest := clitest.Run(t, "k8s", "manifests", "--storage-class", "gp3", "--image", "storebench:test", "--", "--probe", "fsync")
	var job batch.Job
	if err := yaml.UnmarshalStrict([]byte(manifest.Stdout), &job); err != nil || manifest.Code != exitPass {
		t.Fatalf("%v\n%s", err, manifest.Stderr)
	}
	pod := job.Spec.Template.Spec
	if want := fmt.Sprintf("%d:%d", *pod.SecurityContext.RunAsUser, *pod.SecurityContext.RunAsGroup); config.User != want {
		t.Errorf("the image's user is %q, and the pod's %q", config.User, want)
	}
	data, message := clitest.NewVolume(t), tempFile(t, "termination-log", "")
	if err := errors.Join(os.Chown(data, 0, int(*pod.SecurityContext.FSGroup)), os.Chmod(data, 0o775|os.ModeSetgid), os.Chmod(message, 0o666)); err != nil {
		t.Fatal(err)
	}
	unshare := []string{"--mount", "--pid", "--fork", "--kill-child", "sh", "-euc", containerScript, "sh", root, data, message, config.User}
	cmd := clitest.Command(t, "unshare", slices.Concat(unshare, config.Entrypoint, pod.Containers[0].Args, []string{"--fail-on", "never"})...)
	cmd.Env = append(config.Env, "PATH="+os.Getenv("PATH"))
	o := clitest.Finish(t, cmd)

	clitest.RequireCode(t, o, exitPass)
	clitest.RequireEmpty(t, data)
	if strings.Contains(o.Stderr, "storebench: ") || strings.Contains(o.Stderr, "saved") {
		t.Errorf("stderr has an error or a result file:\n%s", o.Stderr)
	}
	found, err := results.FromLog("the log", strings.NewReader(o.Stdout))
	if err != nil || len(found) != 1 {
		t.Fatalf("%d results in the log, %v:\n%s", len(found), err, o.Stdout)
	}
	if found[0].Err != nil || len(found[0].Run.Volumes[0].Rounds) == 0 {
		t.Errorf("nothing was measured (%v):\n%s", found[0].Err, o.Stdout)
	}
	if verdict, err := os.ReadFile(message); err != nil || len(verdict) == 0 {
		t.Errorf("no termination message: %v", err)
	}
}
