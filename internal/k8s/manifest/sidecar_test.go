package manifest

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func sidecarOf(change func(*Sidecar)) Sidecar {
	s := Sidecar{StatefulSet: "nats", Volume: "nats-js", Image: "storebench:1.0", CPU: "100m", Memory: "128Mi"}
	change(&s)
	return s
}

// TestSidecar checks that the patch only adds one container. Kubernetes merges containers by name.
func TestSidecar(t *testing.T) {
	for name, s := range map[string]Sidecar{
		"sidecar": sidecarOf(func(*Sidecar) {}),
		"sidecar-ready": sidecarOf(func(s *Sidecar) {
			s.Ready, s.User, s.Namespace, s.Args = true, 1000, "queues", []string{"--every", "5s"}
		}),
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			if err := WriteSidecar(&out, s); err != nil {
				t.Fatal(err)
			}
			compareGolden(t, name+".yaml", out.Bytes())
			var patch apps.StatefulSet
			if err := yaml.UnmarshalStrict(out.Bytes(), &patch); err != nil {
				t.Fatal(err)
			}
			containers := patch.Spec.Template.Spec.Containers
			if len(containers) != 1 {
				t.Fatalf("containers %v", containers)
			}
			checkSidecar(t, s, containers[0])
			var nothing apps.StatefulSet
			nothing.Kind, nothing.APIVersion, nothing.Name, nothing.Namespace = "StatefulSet", "apps/v1", s.StatefulSet, s.Namespace
			nothing.Spec.Template.Annotations = map[string]string{"kubectl.kubernetes.io/default-container": "nats"}
			patch.Spec.Template.Spec.Containers = nil
			if diff := cmp.Diff(nothing, patch); diff != "" {
				t.Errorf("it changes more (-nothing +patch):\n%s", diff)
			}
		})
	}
}

func checkSidecar(t *testing.T, s Sidecar, c core.Container) {
	t.Helper()
	if c.Image != s.Image || c.Args[0] != "monitor" || len(c.VolumeMounts) != 1 || c.VolumeMounts[0].Name != s.Volume || c.VolumeMounts[0].MountPath != c.Args[1] {
		t.Errorf("image %s, arguments %q, mounts %v", c.Image, c.Args, c.VolumeMounts)
	}
	if tail := c.Args[len(c.Args)-len(s.Args):]; !slices.Equal(tail, s.Args) {
		t.Errorf("further arguments %q, want %q", tail, s.Args)
	}
	if diff := cmp.Diff(c.Resources.Requests, c.Resources.Limits); diff != "" || c.Resources.Limits.Cpu().IsZero() || c.Resources.Limits.Memory().IsZero() {
		t.Errorf("requests and limits (-requests +limits):\n%s", diff)
	}
	k := c.SecurityContext
	if *k.RunAsUser != s.User || !*k.ReadOnlyRootFilesystem || *k.AllowPrivilegeEscalation || !slices.Equal(k.Capabilities.Drop, []core.Capability{"ALL"}) {
		t.Errorf("security %v", k)
	}
	if (c.ReadinessProbe != nil) != s.Ready || c.LivenessProbe != nil {
		t.Errorf("probes: ready %v, alive %v", c.ReadinessProbe, c.LivenessProbe)
	}
}

func TestSidecarValidate(t *testing.T) {
	for want, s := range map[string]Sidecar{
		"StatefulSet": sidecarOf(func(s *Sidecar) { s.StatefulSet = "" }),
		"volume":      sidecarOf(func(s *Sidecar) { s.Volume = "nats.js" }),
		"image":       sidecarOf(func(s *Sidecar) { s.Image = "a b" }),
		"user":        sidecarOf(func(s *Sidecar) { s.User = -1 }),
		"memory":      sidecarOf(func(s *Sidecar) { s.Memory = "128MiB" }),
	} {
		if err := WriteSidecar(&bytes.Buffer{}, s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}
