//go:build e2e && linux

// Package kubernetes tests k8s check on a real cluster, whose kubeconfig context is named by
// $STOREBENCH_TEST_CONTEXT. The cluster has one node, with the image $STOREBENCH_IMAGE, and with 4 GiB
// each at /mnt/storebench/disk and /mnt/storebench/tmpfs. See .github/workflows/kubernetes.yaml.
package kubernetes

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"storebench/internal/testutil/clitest"
	"storebench/profiles"
	"storebench/results"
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
metadata: {name: %[1]s}
spec:
  storageClassName: %[1]s
  capacity: {storage: 4Gi}
  accessModes: [ReadWriteOnce]
  local: {path: %[2]s}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: In, values: [linux]}]}]
`
)

// With a profile file of several stream groups, a disk class passes, a tmpfs class fails, and no object is left.
func TestRealKubernetes(t *testing.T) {
	if kubeContext == "" {
		t.Skipf("set %s to the context of a test cluster", contextEnv)
	}
	profile, err := profiles.Load(profileFile)
	if err != nil {
		t.Fatal(err)
	}
	namespace := fmt.Sprintf("storebench-test-%08x", rand.Uint32())
	create(t, fmt.Sprintf(namespaceYAML, namespace))
	// A pod is rejected until a controller has created its service account.
	kubectl(t, "", "wait", "--namespace", namespace, "--for=create", "--timeout=2m", "serviceaccount/default")
	disk := createClass(t, namespace, "disk")
	tmpfs := createClass(t, namespace, "tmpfs")

	dir := t.TempDir()
	out := clitest.Run(t, "k8s", "check", "--context", kubeContext, "--namespace", namespace, "--wait", "1m",
		"--storage-class", disk+","+tmpfs, "--size", "4Gi", "--profile", profileFile, "--dir", dir)
	t.Log("\n" + out.Stdout)
	clitest.RequireCode(t, out, exitFail)

	left := kubectl(t, "", "get", "--namespace", namespace, "-o", "name",
		"--field-selector", "metadata.name!=kube-root-ca.crt", "jobs,pods,persistentvolumeclaims,configmaps,secrets")
	if left != "" {
		t.Errorf("left in the namespace:\n%s", left)
	}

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

// createClass creates a storage class with one volume in /mnt/storebench, and returns its name.
func createClass(t *testing.T, prefix, volume string) string {
	t.Helper()
	name := prefix + "-" + volume
	create(t, fmt.Sprintf(classYAML, name))
	create(t, fmt.Sprintf(volumeYAML, name, "/mnt/storebench/"+volume))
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
