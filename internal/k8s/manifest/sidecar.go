package manifest

import (
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"regexp"
	"text/template"
)

// Sidecar configures a container that runs storebench monitor in each pod of a StatefulSet.
type Sidecar struct {
	StatefulSet string
	Volume      string // the name of the volume in the pod
	Namespace   string // empty for that of the current context
	Image       string // with storebench as its entry point
	CPU, Memory string // requests and limits
	User        int64  // the UID of nats-server
	Ready       bool   // add a readiness probe that fails while the volume hangs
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

var sidecarTemplate = template.Must(template.New("sidecar").Funcs(template.FuncMap{"quote": quote}).Parse(sidecarText))

var volumeName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// WriteSidecar validates s and writes a strategic merge patch that adds the container to the
// StatefulSet.
func WriteSidecar(w io.Writer, s Sidecar) error {
	err := validateFields([]field{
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
	return sidecarTemplate.Execute(w, struct {
		Sidecar
		Name, Directory string
		Port            int
	}{s, sidecarName, sidecarDirectory, sidecarPort})
}
