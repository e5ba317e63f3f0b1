package k8s

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/k8s/manifest"
)

// fakeKubectl returns a client that answers each command with the value whose key it contains, and
// denies all others.
func fakeKubectl(responses map[string]string) Kubectl {
	return Kubectl{fake: func(_ []byte, args []string) ([]byte, error) {
		for key, response := range responses {
			if strings.Contains(strings.Join(args, " "), key) {
				return []byte(response), nil
			}
		}
		return nil, commandError{"Error from server (Forbidden): denied"}
	}}
}

func testJob(t *testing.T) manifest.Job {
	t.Helper()
	jobs, err := manifest.Jobs(manifest.Options{Classes: []string{"gp3"}, Image: "storebench:1.0", Size: "1Gi", Run: "abc", Deadline: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return jobs[0]
}

func objectListJSON(items ...string) string { return `{"items": [` + strings.Join(items, ",") + `]}` }

func TestStatus(t *testing.T) {
	const (
		job     = `{"kind": "Job", "metadata": {"uid": "job"}}`
		bound   = `{"kind": "PersistentVolumeClaim", "spec": {"volumeName": "pv-1"}, "status": {"phase": "Bound"}}`
		unbound = `{"kind": "PersistentVolumeClaim", "metadata": {"uid": "claim"}, "status": {"phase": "Pending"}}`
	)
	pod := func(status string) string {
		return `{"kind": "Pod", "metadata": {"name": "p", "uid": "pod"}, "spec": {"nodeName": "n"}, "status": {` + status + `}}`
	}
	container := func(phase, state string) string {
		return pod(`"phase": "` + phase + `", "containerStatuses": [{"name": "proxy", "state": {"running": {}}}, {"name": "storebench", "state": {` + state + `}}]`)
	}
	failedJob := func(condition, reason string) string {
		return fmt.Sprintf(`{"kind": "Job", "status": {"conditions": [{"type": %q, "status": "True", "reason": %q, "message": %[2]q}]}}`, condition, reason)
	}
	const deletedPod = `{"kind": "Pod", "metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "status": {"phase": "Failed"}}`
	deleted := JobStatus{State: Ended, Problem: Problem{Message: "the pod was deleted or evicted", Fix: "check this class again"}}
	tests := []struct {
		name    string
		objects []string
		want    JobStatus
	}{
		{"deleted", nil, JobStatus{State: Ended, Problem: Problem{Message: "the job was deleted"}}},
		{"no pod", []string{job}, JobStatus{Problem: Problem{Message: "Latest: the job"}}},
		{"unbound claim", []string{job, pod(`"phase": "Pending"`), unbound}, JobStatus{Pod: "p", Node: "n", Problem: Problem{Message: "Latest: the claim"}}},
		{"only a sidecar runs", []string{job, container("Pending", `"waiting": {}`), bound}, JobStatus{Pod: "p", Node: "n", Volume: "pv-1", Problem: Problem{Message: "Latest: the pod"}}},
		{"running", []string{job, container("Running", `"running": {}`), bound}, JobStatus{State: Running, Pod: "p", Node: "n", Volume: "pv-1"}},
		{"a sidecar outlives the check", []string{job, container("Running", `"terminated": {"exitCode": 3, "message": "FAIL\n"}`)},
			JobStatus{State: Ended, Pod: "p", Node: "n", Message: "FAIL", ExitCode: 3}},
		{"out of memory", []string{job, container("Failed", `"terminated": {"exitCode": 137, "reason": "OOMKilled"}`)},
			JobStatus{State: Ended, Pod: "p", Node: "n", ExitCode: 137, Problem: Problem{Message: "the container exceeded its memory limit (OOMKilled)", Fix: "raise resources.limits.memory with --overrides"}}},
		{"evicted", []string{job, pod(`"phase": "Failed", "reason": "Evicted", "message": "low on memory"`)},
			JobStatus{State: Ended, Pod: "p", Node: "n", Problem: Problem{Message: "Evicted: low on memory"}}},
		{"deadline", []string{failedJob("Failed", "DeadlineExceeded")}, JobStatus{State: Ended, Problem: Problem{Message: "DeadlineExceeded"}}},
		{"terminated at the deadline", []string{failedJob("FailureTarget", "DeadlineExceeded"), deletedPod}, JobStatus{State: Ended, Problem: Problem{Message: "DeadlineExceeded"}}},
		{"pod is being deleted", []string{job, deletedPod}, deleted},
		{"pod is gone", []string{failedJob("Failed", "BackoffLimitExceeded")}, deleted},
		{"pod is gone before the job fails", []string{failedJob("FailureTarget", "BackoffLimitExceeded")}, deleted},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			responses := map[string]string{"-l storebench/run=abc,app.kubernetes.io/instance=storebench-abc-gp3": objectListJSON(test.objects...)}
			for _, uid := range []string{"job", "pod", "claim"} {
				responses["involvedObject.uid="+uid] = objectListJSON(
					`{"reason": "Old", "lastTimestamp": "2026-01-01T00:00:00Z"}`,
					`{"reason": "Latest", "message": "the `+uid+`", "eventTime": "2026-01-01T00:00:01Z"}`)
			}
			got, err := fakeKubectl(responses).Status(t.Context(), testJob(t))
			if diff := cmp.Diff(test.want, got); err != nil || diff != "" {
				t.Errorf("error %v, status (-want +got):\n%s", err, diff)
			}
		})
	}
}

func TestDiagnose(t *testing.T) {
	const unbound = "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims. preemption: 0/1 nodes are available."
	tests := []struct {
		messages                  []string
		fix                       string
		permanent, outOfResources bool
	}{
		{[]string{"0/1 nodes are available: 1 node(s) had untolerated taint(s). no new claims to deallocate, preemption: none"}, "tolerations", false, false},
		{[]string{"0/3 nodes are available: 1 node(s) had untolerated taint(s), 2 Insufficient cpu."}, "requests: {cpu: 500m}", false, true},
		{[]string{"ErrImagePull: no such host"}, "imagePullSecrets", false, false},
		{[]string{`BackOff: Back-off pulling image "a"`}, "imagePullSecrets", false, false},
		{[]string{`BackOff: Back-off pulling image "a"`, "Failed: Error: ErrImagePull", `Failed: Failed to pull image "a": connection refused`}, "imagePullSecrets", false, false},
		{[]string{`Failed: Failed to pull image "a": connection refused`, "CreateContainerError: no command"}, "entry point", true, false},
		{[]string{"InvalidImageName: must be lowercase"}, "--image", true, false},
		{[]string{unbound, "ExternalProvisioning: Waiting for a volume to be created by 'x'. If volume creation is delayed, verify"}, "provisioner", false, false},
		{[]string{`FailedCreate: Error creating: pods "p" is forbidden: violates PodSecurity "restricted:latest"`}, "--overrides", true, false},
		{[]string{`FailedCreate: Error creating: admission webhook "policy" denied the request: no`}, "--overrides", true, false},
		{[]string{`FailedCreate: Error creating: pods "p" is forbidden: unable to validate against any security context constraint`}, "OpenShift", true, false},
		{[]string{`FailedCreate: Error creating: pods "p" is forbidden: exceeded quota: q, requested: limits.cpu=2`}, "limits: {cpu: 1}", true, true},
		{[]string{`FailedBinding: persistentvolumeclaims "c" is forbidden: exceeded quota: q, requested: requests.storage=20Gi`}, "--size", true, true},
		{[]string{unbound, `ProvisioningFailed: storageclass.storage.k8s.io "gp4" not found`}, "--storage-class", true, false},
		{[]string{unbound}, "", false, false},
	}
	for _, test := range tests {
		got := diagnose(test.messages)
		if !strings.Contains(got.Fix, test.fix) || got.Permanent != test.permanent || got.OutOfResources != test.outOfResources {
			t.Errorf("diagnose(%q) = %+v, want Fix with %q, Permanent %v, OutOfResources %v", test.messages, got, test.fix, test.permanent, test.outOfResources)
		}
		if last := test.messages[len(test.messages)-1]; got.Message == "" || !strings.Contains(last, got.Message) || boilerplate.MatchString(got.Message) {
			t.Errorf("message %q, want the essential part of %q", got.Message, last)
		}
	}
}

// The fix for a pod that is too large can be passed to --overrides as it is.
func TestSuggestedOverrides(t *testing.T) {
	for _, message := range []string{"0/1 nodes are available: 1 Insufficient cpu.", "exceeded quota: q, requested: limits.cpu=2"} {
		fix := diagnose([]string{message}).Fix
		_, rest, _ := strings.Cut(fix, "--overrides '")
		overrides, _, _ := strings.Cut(rest, "'")
		o := manifest.Options{Classes: []string{"a"}, Image: "a", Size: "1Gi", Deadline: time.Minute, Overrides: []byte(overrides)}
		if _, err := manifest.Jobs(o); err != nil {
			t.Errorf("fix %q: %v", fix, err)
		}
	}
}

func TestAssignedIDs(t *testing.T) {
	annotated := func(annotations string) string { return `{"metadata": {"annotations": {` + annotations + `}}}` }
	const uids = `"openshift.io/sa.scc.uid-range": "1000680000/10000"`
	tests := []struct {
		name, namespace string
		responses       map[string]string
		user, group     int64
	}{
		{"Kubernetes", "a", map[string]string{"namespace a": annotated("")}, 0, 0},
		{"forbidden", "", nil, 0, 0},
		{"OpenShift", "a", map[string]string{"namespace a": annotated(uids + `, "openshift.io/sa.scc.supplemental-groups": "5000-5999,7000/10"`)}, 1000680000, 5000},
		{"namespace of the context", "", map[string]string{"serviceaccount default": `{"metadata": {"namespace": "b"}}`, "namespace b": annotated(uids)}, 1000680000, 1000680000},
	}
	for _, test := range tests {
		if user, group := fakeKubectl(test.responses).AssignedIDs(t.Context(), test.namespace); user != test.user || group != test.group {
			t.Errorf("%s: IDs %d and %d, want %d and %d", test.name, user, group, test.user, test.group)
		}
	}
}

func TestDelete(t *testing.T) {
	tests := []struct {
		name             string
		failures, claims int // numbers of failed deletes, and of polls that still find the claim
		wantErr          bool
	}{
		{"waits for the claim", 0, 5, false},
		{"retries", maxDeleteFailures - 1, 0, false},
		{"unreachable", maxDeleteFailures, 0, true},
		{"stuck claim", 0, 1000, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := Kubectl{fake: func(_ []byte, args []string) ([]byte, error) {
					if !slices.Contains(args, "storebench/run=abc,app.kubernetes.io/instance=storebench-abc-gp3") {
						t.Errorf("kubectl %q is not limited to the job", args)
					}
					switch {
					case args[0] == "delete" && test.failures > 0:
						test.failures--
						return nil, errors.New("timeout")
					case args[0] == "get" && test.claims > 0:
						test.claims--
						return []byte(objectListJSON(`{"kind": "PersistentVolumeClaim"}`)), nil
					}
					return []byte(objectListJSON()), nil
				}}
				err := k.Delete(t.Context(), testJob(t))
				hasHint := strings.Contains(fmt.Sprint(err), k.DeleteCommand("abc"))
				deleted := err == nil && test.claims <= 0
				if hasHint != test.wantErr || !test.wantErr && !deleted {
					t.Errorf("Delete() = %v with %d polls left, want error: %v", err, test.claims, test.wantErr)
				}
			})
		})
	}
}

func TestErrorMessage(t *testing.T) {
	got := errorMessage("E0301 12:00:00.000000 1 memcache.go:265] dial tcp\nWarning: old\nerror: refused\nsee the documentation\n")
	if want := "refused; see the documentation"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
