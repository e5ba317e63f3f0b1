package cli

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// serverCommand is the argument that makes the test binary run a nats-server.
const serverCommand = "test-nats-server"

// testServer is a nats-server in a child process. A server in the test process would report the
// goroutines and CPU usage of parallel tests as its own, and doctor would diagnose CPU contention.
type testServer struct {
	Client, Monitor string // host:port

	stop func() // shuts the server down and waits for it
}

// startServer starts a server on free ports, with config appended to its configuration file.
// It stops when the test ends.
func startServer(t *testing.T, config string) *testServer {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	file := tempFile(t, "nats.conf", "listen: \"127.0.0.1:-1\"\nhttp: \"127.0.0.1:-1\"\n"+config)
	cmd := exec.Command(self, serverCommand, file)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s := &testServer{stop: sync.OnceFunc(func() {
		if err := errors.Join(stdin.Close(), cmd.Wait()); err != nil {
			t.Errorf("stop nats-server: %v", err)
		}
	})}
	t.Cleanup(s.stop)
	if err := json.NewDecoder(stdout).Decode(s); err != nil {
		t.Fatalf("start nats-server: %v", err)
	}
	return s
}

// runServer implements serverCommand. It prints the server's addresses and runs until stdin closes.
func runServer(configFile string) error {
	opts, err := server.ProcessConfigFile(configFile)
	if err != nil {
		return err
	}
	opts.NoLog, opts.NoSigs = true, true
	s, err := server.NewServer(opts)
	if err != nil {
		return err
	}
	s.Start()
	defer s.Shutdown()
	if !s.ReadyForConnections(30 * time.Second) {
		return errors.New("nats-server is not ready for connections")
	}
	addresses := testServer{Client: s.Addr().String(), Monitor: s.MonitorAddr().String()}
	if err := json.NewEncoder(os.Stdout).Encode(addresses); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
