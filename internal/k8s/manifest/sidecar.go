package manifest

import (
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"regexp"
	"text/template"
)

// Sidecar is a container that keeps watch on the volume of each nats-server of a
// StatefulSet.
type Sidecar struct {
	StatefulSet string
	Volume      string // of its pods, by its name there
	Namespace   string // empty: that of kubectl's context
	Image       string // that has storebench as its entry point
	CPU, Memory string // quantities
	User        int64  // that the nats-server runs as
	Ready       bool   // the pod is ready only while the volume answers
	Args        []string
}

const (
	sidecarName = "storebench"
	sidecarPort = 9420
	// sidecarDirectory is where the volume is mounted in the sidecar.
	sidecarDirectory = "/data"
)

//go:embed sidecar.yaml.tmpl
var sidecarText string

var sidecar = template.Must(template.New("sidecar").Funcs(template.FuncMap{"quote": quote}).Parse(sidecarText))

// volumeName is that of a volume in a pod.
var volumeName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// WriteSidecar writes a strategic merge patch that adds the container to the StatefulSet.
// Its errors are the user's to mend.
func WriteSidecar(w io.Writer, s Sidecar) error {
	err := checkNames([]given{
		{"StatefulSet", []string{s.StatefulSet}, subdomain, "nats"},
		{"volume", []string{s.Volume}, volumeName, "nats-js"},
		{"namespace", []string{cmp.Or(s.Namespace, "default")}, subdomain, "nats"},
		{"image", []string{s.Image}, imageName, "storebench:1.0"},
		{"CPU", []string{s.CPU}, quantity, "100m"},
		{"memory", []string{s.Memory}, quantity, "128Mi"},
	})
	if err != nil {
		return err
	}
	if s.User < 0 {
		return fmt.Errorf("user %d: it is a number from 0 on", s.User)
	}
	args := []string{"monitor", sidecarDirectory, "--listen", fmt.Sprintf(":%d", sidecarPort)}
	s.Args = append(args, s.Args...)
	return sidecar.Execute(w, struct {
		Sidecar
		Name, Directory string
		Port            int
	}{s, sidecarName, sidecarDirectory, sidecarPort})
}
