//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"storebench/results"
	"storebench/results/evaluate"
)

func newImageCmd(r *runner) *cobra.Command {
	return r.command("image", "Build deploy/Containerfile and run the pod of k8s manifests in it (root; needs buildah)",
		func(context.Context) ([]testCase, error) {
			return []testCase{{
				"restricted pod", "two files, the pod's user, a result in the log, matching exit code and termination message, an empty volume", r.runImage,
			}}, nil
		})
}

// exitCodes maps each verdict to the exit code of storebench check.
var exitCodes = map[results.Status]int{results.Pass: 0, results.Warn: 0, results.Fail: 3, results.Incomplete: 4, results.Inconclusive: 4}

// runImage builds the image, runs the pod of "k8s manifests" in it and checks the outcome.
func (r *runner) runImage(ctx context.Context, t trial) (_ observation, err error) {
	storebench, err := r.storebenchPath(ctx)
	if err != nil {
		return observation{}, err
	}
	manifest, err := output(command(ctx, storebench, "k8s", "manifests", "--storage-class", "gp3", "--image", "storebench",
		"--profile", "quick", "--", "--duration", "10s"))
	if err != nil {
		return observation{}, err
	}
	var job batch.Job
	if err := yaml.UnmarshalStrict(manifest, &job); err != nil {
		return observation{}, err
	}
	pod := job.Spec.Template.Spec
	img, err := buildImage(ctx, t.dir, storebench)
	if err != nil {
		return observation{}, err
	}
	v, err := volumeSpec{}.mount(ctx)
	if err != nil {
		return observation{}, err
	}
	defer closeInto(&err, v)
	p, err := img.runPod(ctx, pod, t.dir, v.dir)
	if err != nil {
		return observation{}, err
	}
	found, err := results.FromLog("the pod's log", bytes.NewReader(p.stdout))
	if err != nil || len(found) != 1 || found[0].Err != nil {
		return observation{}, fmt.Errorf("no result in the pod's log: %v, %v\n%s%s", found, err, p.stdout, p.stderr)
	}
	status := evaluate.Run(found[0].Run).Status
	verdict := strings.ToUpper(status.String())
	leftovers, err := filepath.Glob(filepath.Join(v.dir, "storebench-*"))
	if err != nil {
		return observation{}, err
	}

	var problems []string
	expect := func(ok bool, format string, args ...any) {
		if !ok {
			problems = append(problems, fmt.Sprintf(format, args...))
		}
	}
	expect(slices.Equal(img.files, []string{"LICENSE", "storebench"}), "the image contains %q", img.files)
	expect(img.config == podUser(pod)+" [/storebench]", "user and entry point are %s", img.config)
	expect(p.exitCode == exitCodes[status], "exit code %d for %s", p.exitCode, verdict)
	expect(bytes.Contains(p.message, []byte(verdict)), "termination message %q for %s", p.message, verdict)
	expect(!bytes.Contains(slices.Concat(p.stdout, p.stderr), []byte("permission denied")), "permission denied in the log")
	expect(len(leftovers) == 0, "left on the volume: %q", leftovers)
	if len(problems) > 0 {
		return observation{observed: strings.Join(problems, "; ")}, nil
	}
	return observation{fmt.Sprintf("ran as %s: %s, exit code %d", podUser(pod), verdict, p.exitCode), true}, nil
}

// image is a container image, unpacked.
type image struct {
	root   string
	files  []string
	config string // user and entry point
}

// buildImage builds the last stage of the Containerfile around a static binary, as the
// release workflow does. It keeps buildah's storage in dir.
func buildImage(ctx context.Context, dir, storebench string) (*image, error) {
	module, err := moduleRoot(ctx)
	if err != nil {
		return nil, err
	}
	stage := filepath.Join(dir, "stage")
	if _, err := output(command(ctx, "install", "-D", storebench, filepath.Join(stage, "storebench"))); err != nil {
		return nil, err
	}
	var img image
	for _, step := range []struct {
		args []string
		into *string
	}{
		{[]string{"build", "--tag", "storebench", "--build-context", "build=" + stage, "--file", filepath.Join(module, "deploy", "Containerfile"), module}, new(string)},
		{[]string{"from", "--name", "pod", "storebench"}, new(string)},
		{[]string{"mount", "pod"}, &img.root},
		{[]string{"inspect", "--format", "{{.OCIv1.Config.User}} {{.OCIv1.Config.Entrypoint}}", "pod"}, &img.config},
	} {
		buildah := []string{"buildah", "--root", filepath.Join(dir, "root"), "--runroot", filepath.Join(dir, "run"), "--storage-driver", "vfs"}
		out, err := output(command(ctx, append(buildah, step.args...)...))
		if err != nil {
			return nil, err
		}
		*step.into = strings.TrimSpace(string(out))
	}
	return &img, fs.WalkDir(os.DirFS(img.root), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			img.files = append(img.files, path)
		}
		return err
	})
}

// podScript starts storebench on a read-only root with the mounts of a pod. It runs in
// its own mount namespace, so the mounts end with it.
const podScript = `
root=$1 data=$2 tmp=$3 message=$4 user=$5
shift 5
mount --bind "$root" "$root"
cd "$root"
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

// podResult is what Kubernetes keeps of a pod that has exited.
type podResult struct {
	exitCode                int
	stdout, stderr, message []byte
}

// podUser returns the pod's user and group as "uid:gid".
func podUser(pod core.PodSpec) string {
	return fmt.Sprintf("%d:%d", *pod.SecurityContext.RunAsUser, *pod.SecurityContext.RunAsGroup)
}

// runPod does what a kubelet does. buildah run cannot, because it writes to the root.
func (img *image) runPod(ctx context.Context, pod core.PodSpec, dir, data string) (p podResult, err error) {
	tmp, message := filepath.Join(dir, "tmp"), filepath.Join(dir, "termination-log")
	err = errors.Join(
		os.Chown(data, 0, int(*pod.SecurityContext.FSGroup)), os.Chmod(data, 0o775|os.ModeSetgid),
		os.Mkdir(tmp, 0o700), os.Chmod(tmp, 0o777),
		os.WriteFile(message, nil, 0o600), os.Chmod(message, 0o666),
	)
	if err != nil {
		return p, err
	}
	container := pod.Containers[0]
	cmd := command(ctx, append([]string{
		"unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-euc", podScript, "sh", img.root, data, tmp, message, podUser(pod),
	}, container.Args...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=/"}
	for _, variable := range container.Env {
		cmd.Env = append(cmd.Env, variable.Name+"="+variable.Value)
	}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if p.stdout, err = cmd.Output(); cmd.ProcessState == nil {
		return p, err
	}
	p.exitCode, p.stderr = cmd.ProcessState.ExitCode(), stderr.Bytes()
	p.message, err = os.ReadFile(message)
	return p, err
}
