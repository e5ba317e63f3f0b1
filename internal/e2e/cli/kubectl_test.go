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

// kubectl is a fake in the scripts' PATH. It accepts only the commands that storebench needs,
// responds with Kubernetes API types, and runs a pod's command as a process. The cluster's state
// is in the directory given as --kubeconfig:
//
//	data/CLASS    the volume of a storage class
//	jobs/NAME/    job.json, and the pod's log, termination message and exit code
//	unreachable   makes the next delete time out
//	forbidden     denied arguments of kubectl auth can-i, one per line
type kubectl struct{ dir string }

// testClasses are the cluster's storage classes. The last three are named after their faults.
var testClasses = []string{"gp3", "premium", "quota", "nobody", "cut"}

// runPod is the hidden verb of the process that acts as the kubelet.
const runPod = "run-pod"

// testImage is the only image that can be pulled.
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
	request := strings.Join(slices.DeleteFunc(args, func(arg string) bool { return arg == timeout }), " ")
	ours := func(command string) (run string, is bool) {
		return strings.CutPrefix(request, command+" -l app.kubernetes.io/name=storebench,storebench/run=")
	}
	if run, is := ours("get -o json jobs,pods,persistentvolumeclaims"); is {
		return k.list(run)
	}
	if run, is := ours("delete jobs --cascade=foreground --wait=false"); is && run != "" {
		return k.remove(run)
	}
	if about, is := strings.CutPrefix(request, "get -o json events --field-selector involvedObject.name="); is {
		return k.events(about)
	}
	if pod, is := strings.CutPrefix(request, "logs --tail=-1 -c storebench "); is {
		return k.log(pod)
	}
	switch {
	case request == "get -o json storageclasses":
		return k.classes()
	case request == "get -o json jobs -l storebench/run":
		return k.list("")
	case request == "create -f -":
		return k.create(os.Stdin)
	case strings.HasPrefix(request, "auth can-i "):
		return k.allowed(strings.TrimPrefix(request, "auth can-i "))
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

// printList prints items as a Kubernetes List.
func printList[T any](items []T) error {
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
	return printList(all)
}

// create validates a job and starts its pod.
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
	if err := os.WriteFile(filepath.Join(dir, "job.json"), stored, 0o644); err != nil || staysPending(job) {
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

// classOf returns the storage class of a job's volume.
func classOf(job batch.Job) string {
	return *job.Spec.Template.Spec.Volumes[0].Ephemeral.VolumeClaimTemplate.Spec.StorageClassName
}

// staysPending reports whether a job's pod never starts.
func staysPending(job batch.Job) bool {
	return job.Spec.Template.Spec.Containers[0].Image != testImage || slices.Contains([]string{"quota", "nobody"}, classOf(job))
}

// runPod runs a job's command on its volume, and saves the log and the exit code.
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

// jobs returns the jobs of a run, or all if run is empty.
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
		case exists(filepath.Join(dir, "removed")) && (staysPending(job) || exists(filepath.Join(dir, "code"))):
			if err := os.RemoveAll(dir); err != nil {
				return nil, err
			}
		default:
			all = append(all, job)
		}
	}
	return all, err
}

// list prints the jobs of a run with their pods and claims.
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
		if !staysPending(job) {
			claim.Status.Phase, claim.Spec.VolumeName = core.ClaimBound, "pvc-"+classOf(job)
		}
		all = append(all, job, pod, claim)
	}
	return printList(all)
}

// status returns the status of a job's pod.
func (k kubectl) status(job batch.Job) core.PodStatus {
	dir := filepath.Join(k.dir, "jobs", job.Name)
	container := core.ContainerStatus{Name: "storebench"}
	if staysPending(job) {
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
	return printList(all)
}

// log prints a pod's log. For the class "cut" it prints only the end, as after a rotation.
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

// remove terminates the pods of a run. Their jobs disappear once they have exited.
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
