//go:build e2e && linux

package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"storebench/internal/testutil/scripttest"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	storage "k8s.io/api/storage/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// kubectl is a program of that name on the scripts' PATH. It takes only what storebench needs,
// strictly, answers in Kubernetes' own types, and runs a pod's command as a process. Its cluster is
// the directory that --kubeconfig names:
//
//	data/CLASS    what the volume of a class is
//	jobs/NAME/    a job: job.json, the pod's log, its termination message, and its exit code
//	unreachable   it gives no answer to the next that removes something
//	forbidden     what the user may not do, as kubectl auth can-i takes it, one a line
type kubectl struct{ dir string }

// The classes of the cluster. What is wrong with one is in its name.
var testClasses = []string{"gp3", "premium", "quota", "nobody", "cut"}

// runPod is the hidden verb of the process that stands for the kubelet.
const runPod = "run-pod"

// testImage is the only one that can be pulled.
const testImage = "registry.example.com/storebench:1.0"

func kubectlMain() {
	var k kubectl
	args := slices.DeleteFunc(os.Args[1:], func(arg string) bool {
		dir, is := strings.CutPrefix(arg, "--kubeconfig=")
		if is {
			k.dir = dir
		}
		return is
	})
	if err := k.do(args); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (k kubectl) do(args []string) error {
	if info, err := os.Stat(k.dir); err != nil || !info.IsDir() {
		return errors.New("E0301 12:00:00.000000 1 memcache.go:265] dial tcp\nThe connection to the server localhost:8080 was refused - did you specify the right host or port?")
	}
	verb := args[0]
	if verb == runPod {
		return k.runPod(args[1])
	}
	const timeout = "--request-timeout=30s"
	asked := strings.Join(slices.DeleteFunc(args, func(arg string) bool { return arg == timeout }), " ")
	ours := func(command string) (run string, is bool) {
		return strings.CutPrefix(asked, command+" -l app.kubernetes.io/name=storebench,storebench/run=")
	}
	if run, is := ours("get -o json jobs,pods,persistentvolumeclaims"); is {
		return k.list(run)
	}
	if run, is := ours("delete jobs --cascade=foreground --wait=false"); is && run != "" {
		return k.remove(run)
	}
	if about, is := strings.CutPrefix(asked, "get -o json events --field-selector involvedObject.name="); is {
		return k.events(about)
	}
	if pod, is := strings.CutPrefix(asked, "logs --tail=-1 -c storebench "); is {
		return k.log(pod)
	}
	switch {
	case asked == "get -o json storageclasses":
		return k.classes()
	case asked == "get -o json jobs -l storebench/run":
		return k.list("")
	case asked == "create -f -":
		return k.create(os.Stdin)
	case strings.HasPrefix(asked, "auth can-i "):
		return k.allowed(strings.TrimPrefix(asked, "auth can-i "))
	}
	return fmt.Errorf("error: this test knows no kubectl %q", args)
}

func (k kubectl) allowed(right string) error {
	forbidden, err := os.ReadFile(filepath.Join(k.dir, "forbidden"))
	if err == nil && slices.Contains(strings.Split(string(forbidden), "\n"), right) {
		fmt.Println("no")
		fmt.Fprintln(os.Stderr, "Warning: this cluster is old")
		os.Exit(1)
	}
	fmt.Println("yes")
	return nil
}

// showList writes a list as kubectl does.
func showList[T any](items []T) error {
	if items == nil {
		items = []T{}
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
}

func (k kubectl) classes() error {
	var all []storage.StorageClass
	for _, name := range testClasses {
		policy := core.PersistentVolumeReclaimDelete
		if name == "premium" {
			policy = core.PersistentVolumeReclaimRetain
		}
		all = append(all, storage.StorageClass{ObjectMeta: meta.ObjectMeta{Name: name}, Provisioner: "disks.example.com", ReclaimPolicy: &policy})
	}
	return showList(all)
}

// create takes one job that a cluster would take, and starts its pod.
func (k kubectl) create(in io.Reader) error {
	manifest, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	var job batch.Job
	if err := yaml.UnmarshalStrict(manifest, &job); err != nil {
		return fmt.Errorf("error: %w", err)
	}
	pod := job.Spec.Template.Spec
	limits := pod.Containers[0].Resources.Limits
	switch {
	case job.Kind != "Job" || job.APIVersion != "batch/v1" || len(job.Name) > 63:
		return fmt.Errorf("error: %s %s %s", job.APIVersion, job.Kind, job.Name)
	case limits.Cpu().IsZero() || limits.Memory().IsZero() || !limits.Memory().Equal(*pod.Containers[0].Resources.Requests.Memory()):
		return fmt.Errorf("error: limits %v", limits)
	case !*pod.SecurityContext.RunAsNonRoot || job.Spec.TTLSecondsAfterFinished == nil || job.Labels["storebench/run"] == "":
		return errors.New("error: it runs as root, stays for good, or is nobody's")
	}
	dir := filepath.Join(k.dir, "jobs", job.Name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return fmt.Errorf("Error from server (AlreadyExists): %w", err)
	}
	stored, err := json.Marshal(job)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "job.json"), stored, 0o644); err != nil || waits(job) {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	kubelet := exec.Command(self, "--kubeconfig="+k.dir, runPod, job.Name)
	kubelet.Args[0] = "kubectl"
	return kubelet.Start()
}

// classOf is that of the volume of a job's pod.
func classOf(job batch.Job) string {
	return *job.Spec.Template.Spec.Volumes[0].Ephemeral.VolumeClaimTemplate.Spec.StorageClassName
}

// waits says whether a job's pod never begins.
func waits(job batch.Job) bool {
	return job.Spec.Template.Spec.Containers[0].Image != testImage || slices.Contains([]string{"quota", "nobody"}, classOf(job))
}

// runPod is what a kubelet does: it runs the command on the volume, and keeps what it leaves.
func (k kubectl) runPod(name string) error {
	dir := filepath.Join(k.dir, "jobs", name)
	job, err := k.job(name)
	if err != nil {
		return err
	}
	volume := filepath.Join(k.dir, "data", classOf(job))
	var args []string
	for _, arg := range job.Spec.Template.Spec.Containers[0].Args {
		args = append(args, strings.NewReplacer("/data", volume, "/dev/termination-log", filepath.Join(dir, "message")).Replace(arg))
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return errors.Join(err, os.MkdirAll(volume, 0o755))
	}
	defer log.Close()
	cmd := exec.Command("storebench", args...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := errors.Join(os.MkdirAll(volume, 0o755), cmd.Start()); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "pid"), []byte(strconv.Itoa(cmd.Process.Pid)), 0o644); err != nil {
		return err
	}
	code, err := scripttest.ExitCode(cmd.Wait())
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "code"), []byte(strconv.Itoa(code)), 0o644))
}

func (k kubectl) job(name string) (job batch.Job, err error) {
	data, err := os.ReadFile(filepath.Join(k.dir, "jobs", name, "job.json"))
	if err != nil {
		return job, err
	}
	return job, json.Unmarshal(data, &job)
}

// jobs are those of a run, or of all.
func (k kubectl) jobs(run string) (all []batch.Job, err error) {
	entries, err := os.ReadDir(filepath.Join(k.dir, "jobs"))
	for _, entry := range entries {
		job, err := k.job(entry.Name())
		if err != nil {
			return nil, err
		}
		dir := filepath.Join(k.dir, "jobs", job.Name)
		switch {
		case run != "" && job.Labels["storebench/run"] != run:
		case exists(filepath.Join(dir, "removed")) && (waits(job) || exists(filepath.Join(dir, "code"))):
			if err := os.RemoveAll(dir); err != nil {
				return nil, err
			}
		default:
			all = append(all, job)
		}
	}
	return all, err
}

// list shows the jobs of a run, their pods and the claims of these.
func (k kubectl) list(run string) error {
	jobs, err := k.jobs(run)
	if err != nil {
		return err
	}
	var all []any
	for _, job := range jobs {
		owned := func(kind, name, owner string) (meta.TypeMeta, meta.ObjectMeta) {
			return meta.TypeMeta{Kind: kind}, meta.ObjectMeta{Name: name, Labels: job.Labels, OwnerReferences: []meta.OwnerReference{{Name: owner}}}
		}
		pod := core.Pod{Status: k.status(job)}
		pod.TypeMeta, pod.ObjectMeta = owned("Pod", job.Name+"-x1y2z", job.Name)
		pod.Spec.NodeName = "worker-1"
		claim := core.PersistentVolumeClaim{Status: core.PersistentVolumeClaimStatus{Phase: core.ClaimPending}}
		claim.TypeMeta, claim.ObjectMeta = owned("PersistentVolumeClaim", pod.Name+"-data", pod.Name)
		if !waits(job) {
			claim.Status.Phase, claim.Spec.VolumeName = core.ClaimBound, "pvc-"+classOf(job)
		}
		all = append(all, job, pod, claim)
	}
	return showList(all)
}

// status is that of a job's pod.
func (k kubectl) status(job batch.Job) core.PodStatus {
	dir := filepath.Join(k.dir, "jobs", job.Name)
	container := core.ContainerStatus{Name: "storebench"}
	if waits(job) {
		if job.Spec.Template.Spec.Containers[0].Image != testImage {
			container.State.Waiting = &core.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: "Back-off pulling image"}
		}
		return core.PodStatus{Phase: core.PodPending, ContainerStatuses: []core.ContainerStatus{container}}
	}
	code, err := os.ReadFile(filepath.Join(dir, "code"))
	if err != nil {
		container.State.Running = &core.ContainerStateRunning{StartedAt: meta.Time{Time: time.Now()}}
		return core.PodStatus{Phase: core.PodRunning, ContainerStatuses: []core.ContainerStatus{container}}
	}
	exit, _ := strconv.Atoi(string(code))
	message, err := os.ReadFile(filepath.Join(dir, "message"))
	if err != nil { // FallbackToLogsOnError
		message, _ = os.ReadFile(filepath.Join(dir, "log"))
	}
	container.State.Terminated = &core.ContainerStateTerminated{ExitCode: int32(exit), Message: string(message)}
	phase := map[bool]core.PodPhase{true: core.PodSucceeded, false: core.PodFailed}[exit == 0]
	return core.PodStatus{Phase: phase, ContainerStatuses: []core.ContainerStatus{container}}
}

func (k kubectl) events(about string) error {
	var all []core.Event
	for class, message := range map[string]string{
		"quota":  `persistentvolumeclaims "x" is forbidden: exceeded quota: small, requested: requests.storage=20Gi, used: requests.storage=0, limited: requests.storage=1Gi`,
		"nobody": "Waiting for a volume to be created either by the external provisioner 'disks.example.com' or manually by the system administrator.",
	} {
		if strings.Contains(about, class) {
			all = append(all, core.Event{Reason: "FailedBinding", Message: message, LastTimestamp: meta.Time{Time: time.Now()}})
		}
	}
	return showList(all)
}

// log is the whole one, but of the class cut what was written since the log was rotated.
func (k kubectl) log(pod string) error {
	job, err := k.job(strings.TrimSuffix(pod, "-x1y2z"))
	if err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(k.dir, "jobs", job.Name, "log"))
	if classOf(job) == "cut" {
		text = text[bytes.LastIndexByte(text[:len(text)-200], '\n')+1:]
	}
	_, _ = os.Stdout.Write(text)
	return err
}

// remove ends the pods of a run. Their jobs are gone once that is done, as in Kubernetes.
func (k kubectl) remove(run string) error {
	if os.Remove(filepath.Join(k.dir, "unreachable")) == nil {
		return errors.New("Unable to connect to the server: net/http: TLS handshake timeout")
	}
	jobs, err := k.jobs(run)
	for _, job := range jobs {
		dir := filepath.Join(k.dir, "jobs", job.Name)
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, "removed"), nil, 0o644))
		if text, none := os.ReadFile(filepath.Join(dir, "pid")); none == nil && !exists(filepath.Join(dir, "code")) {
			pid, _ := strconv.Atoi(string(text))
			process, _ := os.FindProcess(pid)
			_ = process.Signal(syscall.SIGTERM) // it may have ended by now
		}
	}
	return err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
