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

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	storage "k8s.io/api/storage/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"storebench/internal/testutil/clitest"
)

// kubectl is a fake kubectl in the scripts' PATH. It accepts only the commands that storebench
// needs, responds with Kubernetes API types, and runs a pod's command as a process. The
// cluster's state is in the directory given as --kubeconfig or $KUBECONFIG:
//
//	data/CLASS    the volume of a storage class
//	jobs/NAME/    job.json, and the pod's log, termination message and exit code
//	recorded/CLASS/  logs, of which each pod of the class takes the first instead of running its command
//	server-N      the network namespace and the volume for the pod of server N, on two lines
//	unreachable   makes the next delete time out
//	namespaced    denies listing the storage classes, as the edit role does
//	forbidden     denied arguments of kubectl auth can-i, one per line
type kubectl struct{ dir string }

// testClasses are the cluster's storage classes. The last three are named after their faults.
var testClasses = []string{"gp3", "premium", "quota", "unbound", "rotated"}

// runPod is the hidden verb of the process that acts as the kubelet.
const runPod = "run-pod"

// testImage is the only image that can be pulled.
const testImage = "registry.example.com/storebench:1.0"

// kubectlMain is the main function of the fake kubectl.
func kubectlMain() {
	k := kubectl{os.Getenv("KUBECONFIG")}
	args := slices.DeleteFunc(os.Args[1:], func(arg string) bool {
		dir, ok := strings.CutPrefix(arg, "--kubeconfig=")
		if ok {
			k.dir = dir
		}
		return ok
	})
	if err := k.do(args); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// do executes one kubectl command line.
func (k kubectl) do(args []string) error {
	if info, err := os.Stat(k.dir); err != nil || !info.IsDir() {
		return errors.New("E0301 12:00:00.000000 1 memcache.go:265] dial tcp\nThe connection to the server localhost:8080 was refused - did you specify the right host or port?")
	}
	verb := args[0]
	if verb == runPod {
		return k.runPod(args[1])
	}
	request := strings.Join(args, " ")
	selected := func(command string) (job string, ok bool) {
		selector, ok := strings.CutPrefix(request, command+" -l storebench/run=")
		_, job, _ = strings.Cut(selector, ",app.kubernetes.io/instance=")
		return job, ok && job != ""
	}
	if job, ok := selected("get -o json jobs,pods,persistentvolumeclaims"); ok {
		return k.list(job)
	}
	if job, ok := selected("delete jobs --cascade=foreground --wait=false"); ok {
		return k.remove(job)
	}
	if uid, ok := strings.CutPrefix(request, "get -o json events --field-selector involvedObject.uid="); ok {
		return k.events(uid)
	}
	if pod, ok := strings.CutPrefix(request, "logs --tail=-1 -c storebench "); ok {
		return k.log(pod)
	}
	switch {
	case len(args) > 6 && slices.Equal(args[:6], []string{"exec", "-i", args[2], "-c", "storebench", "--"}):
		return k.exec(args[2], args[6:])
	case request == "get -o json storageclasses":
		return k.classes()
	case request == "get -o json jobs -l storebench/run":
		return k.list("")
	case request == "create -f -":
		return k.create(os.Stdin)
	case strings.HasPrefix(request, "auth can-i "):
		return k.allowed(strings.TrimPrefix(request, "auth can-i "))
	}
	return fmt.Errorf("error: unexpected kubectl %q", args)
}

// allowed implements kubectl auth can-i.
func (k kubectl) allowed(permission string) error {
	forbidden, err := os.ReadFile(filepath.Join(k.dir, "forbidden"))
	if err == nil && slices.Contains(strings.Split(string(forbidden), "\n"), permission) {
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

// classes implements kubectl get storageclasses.
func (k kubectl) classes() error {
	if exists(filepath.Join(k.dir, "namespaced")) {
		return errors.New("Error from server (Forbidden): storageclasses.storage.k8s.io is forbidden")
	}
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
	case limits.Cpu().IsZero() || limits.Memory().IsZero():
		return fmt.Errorf("error: limits %v", limits)
	case !*pod.SecurityContext.RunAsNonRoot || job.Spec.TTLSecondsAfterFinished == nil || job.Labels["storebench/run"] == "":
		return errors.New("error: the job runs as root, or lacks a TTL or the run label")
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
	return job.Spec.Template.Spec.Containers[0].Image != testImage || slices.Contains([]string{"quota", "unbound"}, classOf(job))
}

// runPod runs a job's command on its volume, and saves the log and the exit code.
func (k kubectl) runPod(name string) error {
	dir := filepath.Join(k.dir, "jobs", name)
	job, err := k.job(name)
	if err != nil {
		return err
	}
	if recorded, _ := filepath.Glob(filepath.Join(k.dir, "recorded", classOf(job), "*")); recorded != nil {
		if err := os.Rename(recorded[0], filepath.Join(dir, "log")); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, "code"), []byte("0"), 0o644)
	}
	if args := job.Spec.Template.Spec.Containers[0].Args; args[0] == "hold" {
		return k.runServerPod(name, args)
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
	code, err := clitest.ExitCode(cmd.Wait())
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "code"), []byte(strconv.Itoa(code)), 0o644))
}

// runServerPod runs the pod of a server in a container without privileges, in which storebench is process 1.
func (k kubectl) runServerPod(name string, args []string) error {
	dir := filepath.Join(k.dir, "jobs", name)
	server, err := os.ReadFile(filepath.Join(k.dir, "server-"+name[len(name)-1:]))
	if err != nil {
		return err
	}
	program, err := exec.LookPath("storebench")
	if err != nil {
		return err
	}
	namespace, volume, _ := strings.Cut(string(server), "\n")
	cmd := exec.Command("nsenter", append([]string{
		"--net=/run/netns/" + namespace, "bash", repositoryRoot + "/.ci/container", "-u", strconv.Itoa(natsUID),
		"-v", volume + ":/data", "-v", program + ":/storebench", "/storebench",
	}, args...)...)
	if err := cmd.Start(); err != nil {
		return err
	}
	const findProcess1 = `until pgrep -x storebench -P "$(pgrep -x unshare -P "$1")" >"$2.new"; do sleep 0.05; done; mv "$2.new" "$2"`
	findErr := exec.Command("timeout", "60", "sh", "-c", findProcess1, "sh", strconv.Itoa(cmd.Process.Pid), filepath.Join(dir, "pid")).Run()
	code, err := clitest.ExitCode(cmd.Wait())
	return errors.Join(findErr, err, os.WriteFile(filepath.Join(dir, "code"), []byte(strconv.Itoa(code)), 0o644))
}

// exec replaces this process with a command in the pod of a server.
func (k kubectl) exec(pod string, command []string) error {
	const enter = `timeout 60 sh -c 'until [ -e "$0" ]; do sleep 0.05; done' "$0" || exit
		exec env -i /usr/bin/nsenter --target "$(cat "$0")" --mount --pid --net "$@"`
	user := strconv.Itoa(natsUID)
	pidFile := filepath.Join(k.dir, "jobs", strings.TrimSuffix(pod, "-x1y2z"), "pid")
	return syscall.Exec("/bin/sh", append([]string{"sh", "-c", enter, pidFile, "--setuid", user, "--setgid", user}, command...), os.Environ())
}

// job loads the named job from the state directory.
func (k kubectl) job(name string) (job batch.Job, err error) {
	data, err := os.ReadFile(filepath.Join(k.dir, "jobs", name, "job.json"))
	if err != nil {
		return job, err
	}
	return job, json.Unmarshal(data, &job)
}

// jobs returns the named job, or all if name is empty.
func (k kubectl) jobs(name string) (all []batch.Job, err error) {
	entries, err := os.ReadDir(filepath.Join(k.dir, "jobs"))
	for _, entry := range entries {
		if name != "" && entry.Name() != name {
			continue
		}
		job, err := k.job(entry.Name())
		if err != nil {
			return nil, err
		}
		dir := filepath.Join(k.dir, "jobs", job.Name)
		switch {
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

// list prints the selected jobs with their pods and claims.
func (k kubectl) list(name string) error {
	jobs, err := k.jobs(name)
	if err != nil {
		return err
	}
	var all []any
	for _, job := range jobs {
		named := func(kind, name string) (meta.TypeMeta, meta.ObjectMeta) {
			return meta.TypeMeta{Kind: kind}, meta.ObjectMeta{Name: name, UID: types.UID(name), Labels: job.Labels}
		}
		pod := core.Pod{Status: k.status(job)}
		pod.TypeMeta, pod.ObjectMeta = named("Pod", job.Name+"-x1y2z")
		pod.Spec.NodeName = "worker-1"
		claim := core.PersistentVolumeClaim{Status: core.PersistentVolumeClaimStatus{Phase: core.ClaimPending}}
		claim.TypeMeta, claim.ObjectMeta = named("PersistentVolumeClaim", pod.Name+"-data")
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
			container.State.Waiting = &core.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: `Back-off pulling image "a": ErrImagePull: connection refused`}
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

// events prints the events of the object with the given UID.
func (k kubectl) events(uid string) error {
	var all []core.Event
	for class, message := range map[string]string{
		"quota":   `persistentvolumeclaims "x" is forbidden: exceeded quota: small, requested: requests.storage=20Gi, used: requests.storage=0, limited: requests.storage=1Gi`,
		"unbound": "Waiting for a volume to be created either by the external provisioner 'disks.example.com' or manually by the system administrator.",
	} {
		if strings.Contains(uid, class) {
			all = append(all, core.Event{Reason: "FailedBinding", Message: message, LastTimestamp: meta.Time{Time: time.Now()}})
		}
	}
	return printList(all)
}

// log prints a pod's log. For the class "rotated" it prints only the end, as after a rotation.
func (k kubectl) log(pod string) error {
	job, err := k.job(strings.TrimSuffix(pod, "-x1y2z"))
	if err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(k.dir, "jobs", job.Name, "log"))
	if classOf(job) == "rotated" {
		text = text[bytes.LastIndexByte(text[:len(text)-200], '\n')+1:]
	}
	_, _ = os.Stdout.Write(text)
	return err
}

// remove terminates the pod of a job. The job disappears once that has exited.
func (k kubectl) remove(name string) error {
	if os.Remove(filepath.Join(k.dir, "unreachable")) == nil {
		return errors.New("Unable to connect to the server: net/http: TLS handshake timeout")
	}
	jobs, err := k.jobs(name)
	for _, job := range jobs {
		dir := filepath.Join(k.dir, "jobs", job.Name)
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, "removed"), nil, 0o644))
		if text, readErr := os.ReadFile(filepath.Join(dir, "pid")); readErr == nil && !exists(filepath.Join(dir, "code")) {
			pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
			process, _ := os.FindProcess(pid)
			_ = process.Signal(syscall.SIGTERM) // it may have exited
		}
	}
	return err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
