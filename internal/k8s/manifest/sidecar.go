package manifest

import (
	"cmp"
	"fmt"
	"io"
	"regexp"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"
)

// Sidecar configures a container that runs storebench monitor in each pod of a StatefulSet.
type Sidecar struct {
	StatefulSet string
	Volume      string   // the name of the volume in the pod
	Namespace   string   // empty for that of the current context
	Image       string   // with storebench as its entry point
	User        int64    // the UID of nats-server, which owns the directory
	Ready       bool     // add a readiness probe that fails while the volume hangs
	Args        []string // extra arguments of storebench monitor
	Overrides   []byte   // as in Options
}

const sidecarPort = 9420

var volumeName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// WriteSidecar validates s and writes a strategic merge patch that adds the container to the
// StatefulSet.
func WriteSidecar(w io.Writer, s Sidecar) error {
	err := validateFields([]field{
		{"StatefulSet", []string{s.StatefulSet}, subdomain, "nats"},
		{"volume", []string{s.Volume}, volumeName, "nats-js"},
		{"namespace", []string{cmp.Or(s.Namespace, "default")}, subdomain, "nats"},
		{"image", []string{s.Image}, imageName, "storebench:1.0"},
	})
	if err != nil {
		return err
	}
	if s.User < 0 {
		return fmt.Errorf("invalid user %d: expected a UID", s.User)
	}
	pod, err := applyOverrides(s.defaultPod(), s.Overrides)
	if err != nil {
		return err
	}
	// Not an apps.StatefulSet: its null selector would delete the existing one.
	patch, err := yaml.Marshal(map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": meta.ObjectMeta{Name: s.StatefulSet, Namespace: s.Namespace},
		"spec":     map[string]any{"template": pod},
	})
	if err != nil {
		return err
	}
	target := s.StatefulSet
	if s.Namespace != "" {
		target += " --namespace " + s.Namespace
	}
	_, err = fmt.Fprintf(w, "# Adds storebench monitor to each pod and causes a rolling restart:\n#   kubectl patch statefulset %s --patch-file FILE\n%s", target, patch)
	return err
}

func (s Sidecar) defaultPod() core.PodTemplateSpec {
	c := core.Container{
		Name:  Container,
		Image: s.Image,
		Args:  append([]string{"monitor", DataDir, "--listen", fmt.Sprintf(":%d", sidecarPort)}, s.Args...),
		Ports: []core.ContainerPort{{Name: Container, ContainerPort: sidecarPort}},
		// Requests default to the limits, so a Guaranteed pod remains one.
		Resources: core.ResourceRequirements{Limits: core.ResourceList{
			core.ResourceCPU: resource.MustParse("100m"), core.ResourceMemory: resource.MustParse("128Mi"),
		}},
		SecurityContext: unprivileged(),
		VolumeMounts:    []core.VolumeMount{{Name: s.Volume, MountPath: DataDir}},
	}
	c.SecurityContext.RunAsUser = new(s.User)
	c.SecurityContext.SeccompProfile = &core.SeccompProfile{Type: core.SeccompProfileTypeRuntimeDefault}
	if s.Ready {
		c.ReadinessProbe = &core.Probe{
			ProbeHandler:  core.ProbeHandler{HTTPGet: &core.HTTPGetAction{Path: "/healthz", Port: intstr.FromString(Container)}},
			PeriodSeconds: 5, FailureThreshold: 2,
		}
	}
	return core.PodTemplateSpec{
		// kubectl logs and exec keep selecting nats-server by default.
		ObjectMeta: meta.ObjectMeta{Annotations: map[string]string{"kubectl.kubernetes.io/default-container": "nats"}},
		Spec:       core.PodSpec{Containers: []core.Container{c}},
	}
}
