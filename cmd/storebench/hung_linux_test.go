package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// TestHungVolume: who looks at a store or a log on a volume that hangs is told so in time, and
// gets the shell back.
func TestHungVolume(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	v, store, log := coldVolume(t, "hang after 0s for 90s")
	var all sync.WaitGroup
	monitor := "http://" + started(t, "server_name: alpha").MonitorAddr().String()
	for _, tt := range []struct {
		args  []string
		names string // what gave no answer
	}{
		{[]string{"info", v.Path()}, v.Path()},
		{[]string{"info", v.Path(), "-o", "json"}, v.Path()},
		{[]string{"inspect", store}, store},
		{[]string{"inspect", store, "-o", "json"}, store},
		{[]string{"inspect", store, "-o", "markdown"}, "store"},
		{[]string{"inspect", store, "-o", "html"}, store},
		{[]string{"logs", log}, log},
		{[]string{"logs", "--follow", log}, log},
		{[]string{"logs", log, "-o", "json"}, log},
		{[]string{"logs", log, "-o", "markdown"}, "nats"},
		{[]string{"logs", log, "-o", "html"}, log},
		{[]string{"doctor", "--log", log, "--monitor", monitor}, log},
		{[]string{"doctor", "--store", store, "--monitor", monitor}, store},
	} {
		cmd := programtest.Command(t, "storebench", tt.args...)
		all.Go(func() {
			o := programtest.Finish(t, cmd)
			t.Logf("%q took %v", tt.args, o.Took)
			starved := strings.Contains(o.Stdout, "the volume answers so slowly") // the look took longer than the volume may be silent
			if starved && o.Took < 45*time.Second {
				return
			}
			if o.Took > 45*time.Second || o.Code != exitFail || !strings.Contains(o.Stderr, "waiting for ") {
				t.Errorf("%q ended after %v with %d:\n%s%s", tt.args, o.Took, o.Code, o.Stderr, o.Stdout)
			}
			for _, word := range []string{tt.names, "volume-silent", "no answer within 8"} {
				if !strings.Contains(o.Stdout, word) {
					t.Errorf("%q does not tell %q:\n%s", tt.args, word, o.Stdout)
				}
			}
		})
	}
	dir := t.TempDir()
	for _, args := range [][]string{
		{"inspect", store}, {"info", v.Path()}, {"logs", log}, {"logs", "--follow", log}, {"doctor", "--store", store},
		{"report", log}, {"report"}, {"compare", log, log}, {"k8s", "collect", "--dir", store, log},
		{"profiles", "show", log}, {"profiles", "validate", log}, {"check", dir, "--profile", log}, {"plan", dir, "--profile", log},
		{"bench", dir, "--probe", "fsync", "--vary", "concurrency=1,2", "--profile", log},
		{"check", "--nats-config", log}, {"check", dir, "--nats-server", log}, {"check", dir, "--workload-from", store},
	} {
		cmd := programtest.Command(t, "storebench", args...)
		cmd.Env = append(cmd.Env, "XDG_STATE_HOME="+store) // where report looks for the newest run
		all.Go(func() {
			began := time.Now()
			if err := interruptAfter(cmd, "waiting for "); err != nil {
				t.Error(err)
			}
			if took := time.Since(began); took > 45*time.Second {
				t.Errorf("%q and Ctrl-C took %v", args, took)
			}
		})
	}
	all.Wait()
	if err := v.SetFaults(); err != nil {
		t.Error(err)
	}
}

// coldVolume has a store and a log of which nothing is in memory, and then a fault.
func coldVolume(t *testing.T, fault string) (v *slowvolume.Block, store, log string) {
	t.Helper()
	v = slowtest.Block(t, slowvolume.BlockConfig{})
	takeTurn(t)
	store, log = filepath.Join(v.Path(), "store"), filepath.Join(v.Path(), "logs", "nats.log") // which can be run
	stream := filepath.Join(store, "jetstream", "APP", "streams", "ORDERS")
	err := errors.Join(os.MkdirAll(stream, 0o755), os.Mkdir(filepath.Dir(log), 0o755),
		os.WriteFile(filepath.Join(stream, "meta.inf"), []byte(`{"name":"ORDERS"}`), 0o600), os.WriteFile(log, []byte(slowLine), 0o700))
	if err == nil {
		err = syncVolume(v.Path())
	}
	if err == nil {
		err = v.PowerCut(t.Context()) // after which nothing of it is in memory but what the mount reads
	}
	if err == nil {
		err = os.WriteFile("/proc/sys/vm/drop_caches", []byte("3"), 0)
	}
	if err == nil {
		err = v.SetFaults(slowtest.Faults(t, fault)...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v, store, log
}

// TestSlowVolume: a volume that takes seconds for each read is slow, and does not hang.
func TestSlowVolume(t *testing.T) {
	t.Parallel()
	slowtest.Long(t)
	v, _, log := coldVolume(t, "read 3s")
	for _, args := range [][]string{{"logs", log}, {"info", v.Path()}} {
		o := programtest.Finish(t, programtest.Command(t, "storebench", args...))
		t.Logf("%q took %v", args, o.Took)
		if strings.Contains(o.Stdout+o.Stderr, "volume-silent") || strings.Contains(o.Stdout+o.Stderr, "no answer") {
			t.Errorf("%q takes it for one that hangs:\n%s%s", args, o.Stderr, o.Stdout)
		}
	}
	if err := v.SetFaults(); err != nil {
		t.Error(err)
	}
}

func syncVolume(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(d.Fd())), d.Close())
}
