package runner

import (
	"errors"
	"os"
	"runtime"
	"testing"

	"storebench/internal/engine/ssh"
	"storebench/internal/profiles/metrics"
)

func TestJoinByCause(t *testing.T) {
	volumes := []Location{{Name: "a:/data"}, {Name: "b:/data"}, {Name: "c:/data"}, {Name: "d:/data"}, {Dir: "/local"}}
	errs := []error{errors.New("refused"), errors.New("no route"), nil, errors.New("refused"), errors.New("/local is full")}
	const want = "a:/data, d:/data: refused\nb:/data: no route\n/local is full"
	if got := joinByCause(volumes, errs); got.Error() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCleanCommandNamesTheHost(t *testing.T) {
	address := ssh.Address{User: "ops", Host: "nats-0", Port: "2222"}
	for want, l := range map[string]Location{
		"`storebench clean /data`":                             {Dir: "/data"},
		"`storebench clean --sudo=nats ops@nats-0:2222:/data`": OverSSH(address, "/data", SSHOptions{Sudo: "nats"}),
		"`storebench clean 'ops@nats-0:2222:~/my data'`":       OverSSH(address, "~/my data", SSHOptions{}),
	} {
		if got := l.cleanAddress().command(l.Dir); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// A check with a history may run twice on the same volumes, and each run uses up its connections.
func TestRepeatedRunOnOtherHosts(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the hosts must run Linux")
	}
	self, err := os.Executable()
	must(t, err)
	t.Setenv(ssh.CommandVariable, `sh -c 'exec sh' ssh`)
	r := groupRunner(t)
	r.Volumes[0] = OverSSH(ssh.Address{Host: "host"}, r.Volumes[0].Dir, SSHOptions{})
	r.Volumes[1].Command = []string{"sh", "-c", `printf 'no newline'; exec "$0" "$@"`, self}
	_, err = WeakestHost(t.Context(), r.Volumes)
	must(t, err)
	for range 2 {
		rec, err := r.Run(t.Context(), smallSteps())
		must(t, err)
		for _, v := range rec.Members {
			if syncs := len(v.Rounds.Readings(metrics.DirSync)); syncs != 2 || len(v.Incidents) > 0 {
				t.Errorf("%s: %d rounds, incidents %+v", v.Name, syncs, v.Incidents)
			}
		}
	}
	requireNothingLeft(t, r)
}
