//go:build e2e && linux

// Package kubernetes tests k8s check on a real cluster, whose kubeconfig context is named by
// $STOREBENCH_TEST_CONTEXT. The cluster has one node, with the image $STOREBENCH_IMAGE, and with 4 GiB
// each at disk, tmpfs and pool/1 to pool/3 in /mnt/storebench. See .github/workflows/kubernetes.yaml.
package kubernetes

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/results"
	"storebench/internal/testutil/clitest"
)

const (
	contextEnv  = "STOREBENCH_TEST_CONTEXT"
	profileFile = "testdata/groups.yaml"
	exitFail    = 3
)

var kubeContext = os.Getenv(contextEnv)

func TestMain(m *testing.M) {
	if kubeContext == "" { // the test is skipped, and needs no binary
		os.Exit(m.Run())
	}
	os.Exit(clitest.Main(m.Run))
}

// The objects that the test creates, as format strings.
const (
	namespaceYAML = `
apiVersion: v1
kind: Namespace
metadata:
  name: %s
  labels: {pod-security.kubernetes.io/enforce: restricted}
`
	editRoleYAML = `
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: edit, namespace: %s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: User, name: %s}]
`
	classYAML = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: %s}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
`
	volumeYAML = `
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s-%[2]d}
spec:
  storageClassName: %[1]s
  capacity: {storage: 4Gi}
  accessModes: [ReadWriteOnce]
  local: {path: %[3]s}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: In, values: [linux]}]}]
`
)

// With a profile file of several stream groups, a disk class passes, a tmpfs class fails, and no object is left.
func TestRealKubernetes(t *testing.T) {
	namespace := createNamespace(t)
	profile, err := profiles.Load(profileFile)
	if err != nil {
		t.Fatal(err)
	}
	disk := createClass(t, namespace+"-disk", "disk")
	tmpfs := createClass(t, namespace+"-tmpfs", "tmpfs")

	dir := t.TempDir()
	out := clitest.Run(t, "k8s", "check", "--context", kubeContext, "--namespace", namespace, "--wait", "1m",
		"--storage-class", disk+","+tmpfs, "--size", "4Gi", "--profile", profileFile, "--dir", dir)
	t.Log("\n" + out.Stdout)
	clitest.RequireCode(t, out, exitFail)
	requireEmpty(t, namespace)

	onDisk := readRun(t, dir, disk)
	status := onDisk.Verdict.Status
	if status != results.Pass && status != results.Warn { // a shared disk may have a latency warning
		t.Errorf("the disk class got %v, want it to pass the gate", status)
	}
	if !reflect.DeepEqual(onDisk.Workload.Streams, profile.Workload.Streams) {
		t.Errorf("the pod ran %+v, want %+v", onDisk.Workload.Streams, profile.Workload.Streams)
	}
	inMemory := readRun(t, dir, tmpfs)
	if inMemory.Verdict.Status != results.Fail || inMemory.Volume.FileSystem != "tmpfs" {
		t.Errorf("the tmpfs class got %v on %s, want a failure on tmpfs", inMemory.Verdict.Status, inMemory.Volume.FileSystem)
	}
}

// A user with only the edit role checks three claims of one class together, and gets one run.
func TestServers(t *testing.T) {
	namespace := createNamespace(t)
	pool := createClass(t, namespace+"-pool", "pool/1", "pool/2", "pool/3")
	const fitOneNode = "{spec: {containers: [{name: storebench, resources: {requests: {cpu: 300m}}}]}}"

	dir := t.TempDir()
	out := clitest.Run(t, "k8s", "check", "--kubeconfig", editorConfig(t, namespace), "--namespace", namespace, "--wait", "1m",
		"--storage-class", pool, "--size", "4Gi", "--servers", "3", "--overrides", fitOneNode, "--dir", dir,
		"--", "--rate", "100", "--streams", "3", "--consumers", "3")
	t.Log("\n" + out.Stdout)
	clitest.RequireCode(t, out, 0)
	requireEmpty(t, namespace)

	run := readRun(t, dir, pool)
	if len(run.File.Check.Volumes) != 3 || run.Labels["storage-class"] != pool {
		t.Errorf("the run has %d volumes and the labels %v, want three volumes of %s", len(run.File.Check.Volumes), run.Labels, pool)
	}
}

// createNamespace creates a namespace for the test, and returns its name. It skips the test if there is no cluster.
func createNamespace(t *testing.T) string {
	t.Helper()
	if kubeContext == "" {
		t.Skipf("set %s to the context of a test cluster", contextEnv)
	}
	namespace := fmt.Sprintf("storebench-test-%08x", rand.Uint32())
	create(t, fmt.Sprintf(namespaceYAML, namespace))
	// A pod is rejected until a controller has created its service account.
	kubectl(t, "", "wait", "--namespace", namespace, "--for=create", "--timeout=2m", "serviceaccount/default")
	return namespace
}

// editorConfig returns the path of a kubeconfig that acts as a user who has only the edit role in a namespace.
func editorConfig(t *testing.T, namespace string) string {
	t.Helper()
	const user = "storebench-editor"
	create(t, fmt.Sprintf(editRoleYAML, namespace, user))
	var config map[string]any
	if err := json.Unmarshal([]byte(kubectl(t, "", "config", "view", "--minify", "--flatten", "-o", "json")), &config); err != nil {
		t.Fatal(err)
	}
	admin := config["users"].([]any)[0].(map[string]any)
	admin["user"].(map[string]any)["as"] = user
	text, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// requireEmpty fails the test if k8s check has left an object in a namespace.
func requireEmpty(t *testing.T, namespace string) {
	t.Helper()
	left := kubectl(t, "", "get", "--namespace", namespace, "-o", "name",
		"--field-selector", "metadata.name!=kube-root-ca.crt", "jobs,pods,persistentvolumeclaims,configmaps,secrets")
	if left != "" {
		t.Errorf("left in the namespace:\n%s", left)
	}
}

// kubectl runs kubectl on the test cluster, and returns its stdout.
func kubectl(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	cmd := clitest.Command(t, "kubectl", append([]string{"--context", kubeContext}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out := clitest.Finish(t, cmd)
	if out.Code != 0 {
		t.Fatalf("kubectl %q: %s", args, out.Stderr)
	}
	return out.Stdout
}

// create creates one object, and deletes it when the test ends. It never deletes one that existed before.
func create(t *testing.T, object string) {
	t.Helper()
	kubectl(t, object, "create", "-f", "-")
	// A volume whose claim was left is deleted only after the namespace, so this must not wait.
	t.Cleanup(func() { kubectl(t, object, "delete", "--wait=false", "-f", "-") })
}

// createClass creates a storage class with the given volumes in /mnt/storebench, and returns its name.
func createClass(t *testing.T, name string, volumes ...string) string {
	t.Helper()
	create(t, fmt.Sprintf(classYAML, name))
	for i, volume := range volumes {
		create(t, fmt.Sprintf(volumeYAML, name, i, "/mnt/storebench/"+volume))
	}
	return name
}

// readRun returns the run of a class that k8s check saved in dir.
func readRun(t *testing.T, dir, class string) clitest.ResultFile {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, class+"-*.json.zst"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the runs of %s are %q (%v), want one", class, files, err)
	}
	return clitest.ReadResult(t, files[0])
}
