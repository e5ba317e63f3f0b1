package manifest

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

func sidecarWith(change func(*Sidecar)) Sidecar {
	s := Sidecar{StatefulSet: "nats", Volume: "nats-js", Image: "storebench:1.0"}
	change(&s)
	return s
}

func TestSidecarGolden(t *testing.T) {
	for name, s := range map[string]Sidecar{
		"sidecar": sidecarWith(func(*Sidecar) {}),
		"sidecar-ready": sidecarWith(func(s *Sidecar) {
			s.Ready, s.User, s.Namespace, s.Args = true, 1000, "queues", []string{"--interval", "5s"}
			s.Overrides = []byte(`spec: {containers: [{name: storebench, resources: {limits: {memory: 256Mi}}}]}`)
		}),
	} {
		var out bytes.Buffer
		if err := WriteSidecar(&out, s); err != nil {
			t.Fatal(err)
		}
		compareGolden(t, name+".yaml", out.Bytes())
	}
}

func TestInvalidSidecar(t *testing.T) {
	for want, s := range map[string]Sidecar{
		"StatefulSet": sidecarWith(func(s *Sidecar) { s.StatefulSet = "" }),
		"volume":      sidecarWith(func(s *Sidecar) { s.Volume = "nats.js" }),
		"image":       sidecarWith(func(s *Sidecar) { s.Image = "a b" }),
		"user":        sidecarWith(func(s *Sidecar) { s.User = -1 }),
		"--overrides": sidecarWith(func(s *Sidecar) { s.Overrides = []byte("[]") }),
	} {
		if err := WriteSidecar(io.Discard, s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}
