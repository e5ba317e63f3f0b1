package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume/slowtest"
	"storebench/results"
)

// TestImage builds the image and runs in it what a manifest tells the pod to run: as its
// user, without capabilities, on a root that is read only. The run comes out of the log, and
// the exit code and the termination message are those of its verdict. It runs alone: a container
// has a copy of all mounts, which would keep the volumes of other tests from being taken down.
func TestImage(t *testing.T) {
	slowtest.Long(t)
	_, err := exec.LookPath("buildah")
	if err == nil && os.Geteuid() != 0 {
		err = errors.New("it needs root")
	}
	slowtest.Need(t, "buildah", err)
	c := newContainer(t)
	if files := c.files(); !slices.Equal(files, []string{"LICENSE", "storebench"}) {
		t.Errorf("the image has the files %q, and needs no others", files)
	}

	pod := manifestPod(t, "--profile", "quick", "--", "--duration", "10s")
	s := pod.SecurityContext
	want := fmt.Sprintf("%d:%d [/storebench]", *s.RunAsUser, *s.RunAsGroup)
	if got := c.buildah("inspect", "--format", "{{.OCIv1.Config.User}} {{.OCIv1.Config.Entrypoint}}", c.id); got != want {
		t.Errorf("the image's user and entry point are %s, want %s", got, want)
	}
	takeTurn(t)
	data, tmp, message := ownVolume(t), t.TempDir(), filepath.Join(t.TempDir(), "message")
	handOver(t, pod, data, tmp, message)
	o := c.run(pod, data, tmp, message)

	found, err := results.FromLog("the log", strings.NewReader(o.Stdout))
	if err != nil || len(found) != 1 || found[0].Err != nil {
		t.Fatalf("runs in the log: %v, %v\n%s%s", found, err, o.Stdout, o.Stderr)
	}
	verdict := results.Judge(found[0].Run)
	if want := exitCode(verdictCode(found[0].Run, verdict, "")); o.Code != want {
		t.Errorf("exit code %d, and the verdict is %s\n%s", o.Code, verdict.Status, o.Stderr)
	}
	told, err := os.ReadFile(message)
	if err != nil || !strings.Contains(string(told), strings.ToUpper(verdict.Status.String())) {
		t.Errorf("termination message %q, %v; the verdict is %s", told, err, verdict.Status)
	}
	if strings.Contains(o.Stdout, "permission denied") {
		t.Errorf("the pod may not do something that it needs:\n%s", o.Stderr)
	}
	programtest.Empty(t, data)
}

// handOver gives a volume, a directory for temporary files and the file of the termination
// message to a pod as Kubernetes does.
func handOver(t *testing.T, pod core.PodSpec, data, tmp, message string) {
	t.Helper()
	err := errors.Join(
		os.Chown(data, 0, int(*pod.SecurityContext.FSGroup)), os.Chmod(data, 0o775|os.ModeSetgid),
		os.Chmod(tmp, 0o777),
		os.WriteFile(message, nil, 0o600), os.Chmod(message, 0o666),
	)
	if err != nil {
		t.Fatal(err)
	}
}

// manifestPod is the pod that storebench k8s manifests writes.
func manifestPod(t *testing.T, args ...string) core.PodSpec {
	t.Helper()
	root := newRoot()
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetArgs(append([]string{"k8s", "manifests", "--storage-class", "gp3", "--image", "storebench:1.0"}, args...))
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	var job batch.Job
	if err := yaml.UnmarshalStrict(out.Bytes(), &job); err != nil {
		t.Fatal(err)
	}
	return job.Spec.Template.Spec
}

// container is one of the image.
type container struct {
	t     *testing.T
	store string // of buildah, which leaves the user's own alone
	id    string
	root  string // its files
}

// newContainer builds the image as a release does, with a program that was built here, and takes what it has for
// this machine. The program for the other architecture is only copied, so a text does for it.
func newContainer(t *testing.T) *container {
	t.Helper()
	c := &container{t: t, store: t.TempDir()}
	programs, image := t.TempDir(), filepath.Join(t.TempDir(), "image.tar")
	other := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	err := errors.Join(os.Mkdir(filepath.Join(programs, other), 0o755), os.WriteFile(filepath.Join(programs, other, "storebench"), []byte(other), 0o755))
	if err != nil {
		t.Fatal(err)
	}
	build := programtest.Command(t, "go", "build", "-ldflags", "-s -w", "-o", filepath.Join(programs, runtime.GOARCH, "storebench"), ".")
	build.Env = append(build.Env, "CGO_ENABLED=0")
	pack := programtest.Command(t, filepath.Join("..", "..", "scripts", "release.sh"), "--image", programs, image)
	for _, cmd := range []*exec.Cmd{build, pack} {
		if o := programtest.Finish(t, cmd); o.Code != 0 {
			t.Fatalf("%s: %s", cmd, o.Stderr)
		}
	}
	c.id = c.buildah("from", "oci-archive:"+image)
	c.root = c.buildah("mount", c.id)
	return c
}

// buildah returns what a command of buildah prints, which must not fail.
func (c *container) buildah(args ...string) string {
	c.t.Helper()
	o := programtest.Finish(c.t, programtest.Command(c.t, "buildah", append([]string{
		"--root", filepath.Join(c.store, "root"), "--runroot", filepath.Join(c.store, "run"), "--storage-driver", "vfs",
	}, args...)...))
	if o.Code != 0 {
		c.t.Fatalf("buildah %s: exit code %d\n%s", args[0], o.Code, o.Stderr)
	}
	return strings.TrimSpace(o.Stdout)
}

// start runs the program on a root that is read only, with the mounts of a pod. They are gone
// when it ends: nobody else is in their namespace.
const start = `
root=$1 data=$2 tmp=$3 message=$4 user=$5
shift 5
mount --bind "$root" "$root"
cd "$root" # anew: it is the mount now
mkdir -p data tmp proc sys dev/shm
touch dev/null dev/termination-log
mount --bind "$data" data
mount --bind "$tmp" tmp
mount --bind "$message" dev/termination-log
mount --bind /dev/null dev/null
mount -t tmpfs tmpfs dev/shm
mount -t proc proc proc
mount --rbind /sys sys
mount -o remount,bind,ro "$root"
exec chroot --userspec="$user" --groups= "$root" /storebench "$@"`

// run does what a kubelet does with a pod. buildah run cannot: it writes to the root.
func (c *container) run(pod core.PodSpec, data, tmp, message string) programtest.Outcome {
	c.t.Helper()
	user := fmt.Sprintf("%d:%d", *pod.SecurityContext.RunAsUser, *pod.SecurityContext.RunAsGroup)
	args := []string{"--mount", "--pid", "--fork", "--kill-child", "sh", "-euc", start, "sh", c.root, data, tmp, message, user}
	cmd := programtest.Command(c.t, "unshare", append(args, pod.Containers[0].Args...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=/"}
	for _, variable := range pod.Containers[0].Env {
		cmd.Env = append(cmd.Env, variable.Name+"="+variable.Value)
	}
	return programtest.Finish(c.t, cmd)
}

// files are all of the image, before anything ran.
func (c *container) files() (all []string) {
	c.t.Helper()
	err := fs.WalkDir(os.DirFS(c.root), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all = append(all, path)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return all
}
