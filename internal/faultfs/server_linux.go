package faultfs

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// roleEnv is the environment variable that makes the binary run as a helper process.
const roleEnv = "STOREBENCH_FAULTFS"

const (
	roleServer     = "server"
	roleSupervisor = "supervisor"
)

// File descriptors that the server inherits.
const (
	controlFD    = 3 // socket to the parent
	mountPointFD = 4 // the directory to mount on
)

// ServeIfChild must be the first call in main or TestMain of a program that creates volumes. In a
// helper process it runs the server or supervisor and exits. Otherwise it returns immediately.
func ServeIfChild() {
	role := os.Getenv(roleEnv)
	if role == "" {
		return
	}
	// The volume must survive a Ctrl-C of the parent and a closed stderr.
	signal.Ignore(unix.SIGINT, unix.SIGHUP, unix.SIGPIPE, unix.SIGTERM)
	var err error
	switch role {
	case roleServer:
		err = serveControl(os.NewFile(controlFD, "control"))
	case roleSupervisor:
		err = supervise(os.Stdin, os.Stdout)
	default:
		err = fmt.Errorf("%s=%q: unknown role", roleEnv, role)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1) //nolint:forbidigo // This is the main function of a child process.
	}
	os.Exit(0) //nolint:forbidigo // As above.
}

// request is a control message from the parent to the server.
type request struct {
	Name  string        `json:"name"`
	Mount *mountRequest `json:"mount,omitempty"`

	Faults []string `json:"faults,omitempty"`
	Seed   uint64   `json:"seed,omitempty"`
}

// Values of request.Name.
const (
	callHello    = "hello"     // handshake: confirms that ServeIfChild was called
	callMount    = "mount"     // mount the FUSE file system, faults paused
	callFaults   = "faults"    // replace and start the faults
	callCounts   = "counts"    // return the counters
	callCommit   = "commit"    // make all writes durable
	callPowerOff = "power-off" // power off: all I/O fails
	callPowerOn  = "power-on"  // power on: discard unflushed writes, faults paused
	callResume   = "resume"    // resume the faults
)

// mountRequest describes the FUSE file system that the server should mount.
type mountRequest struct {
	Kind        kind   `json:"kind"`
	Source      string `json:"source"` // teardownPlan.Source
	Size        int64  `json:"size,omitempty"`
	Preallocate bool   `json:"preallocate,omitempty"`
	Backing     string `json:"backing,omitempty"`
	Uncached    bool   `json:"uncached,omitempty"`
}

// response is the server's reply to a request.
type response struct {
	Error  string  `json:"error,omitempty"`
	Counts *Counts `json:"counts,omitempty"`
}

// server is the state of the process that serves a volume's FUSE file system.
type server struct {
	interceptor *interceptor
	disk        *disk
	mounted     *fuse.Server
	source      string // of the mount
}

// serveControl handles requests until the parent disconnects, then serves the file system until it
// is unmounted.
func serveControl(f *os.File) error {
	conn, err := net.FileConn(f)
	if err != nil {
		return fmt.Errorf("open control socket: %w", err)
	}
	_ = f.Close() // conn has its own descriptor
	s := &server{interceptor: newInterceptor()}
	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	for {
		var c request
		if err := in.Decode(&c); err != nil {
			break // the parent closed the volume or died
		}
		if err := out.Encode(s.handle(c)); err != nil {
			break
		}
	}
	return s.finish()
}

// supervisorTimeout is how long the server waits for the supervisor before it tears the volume down
// itself. It is harmless if both do.
const supervisorTimeout = 5 * time.Second

// finish clears the faults so that the supervisor can unmount the volume, and waits until the FUSE
// file system is unmounted.
func (s *server) finish() error {
	s.interceptor.set(nil, 0)
	if s.mounted == nil {
		return nil
	}
	done := make(chan struct{})
	go func() { s.mounted.Wait(); close(done) }()
	select {
	case <-done:
		return nil
	case <-time.After(supervisorTimeout):
		return teardownSource(s.source) // the supervisor was killed too
	}
}

func (s *server) handle(c request) response {
	var a response
	if err := s.dispatch(c, &a); err != nil {
		a.Error = err.Error()
	}
	return a
}

// dispatch executes a request and stores any result in a.
func (s *server) dispatch(c request, a *response) error {
	switch c.Name {
	case callHello:
	case callMount:
		return s.mount(c.Mount)
	case callFaults:
		faults, err := ParseFaults(c.Faults...)
		if err != nil {
			return err
		}
		s.interceptor.set(faults, c.Seed)
		s.interceptor.pause(false)
	case callCounts:
		counts := s.interceptor.snapshot()
		a.Counts = &counts
	case callCommit:
		s.disk.commit()
	case callPowerOff:
		s.interceptor.setPowerOff(true)
	case callPowerOn:
		s.disk.rollback()
		s.interceptor.pause(true)
		s.interceptor.setPowerOff(false)
	case callResume:
		s.interceptor.pause(false)
	default:
		return fmt.Errorf("unknown request %q", c.Name)
	}
	return nil
}

func (s *server) mount(m *mountRequest) (err error) {
	switch {
	case m == nil || s.mounted != nil:
		return errors.New("duplicate or empty mount request")
	case m.Kind == blockKind:
		s.disk, err = newDisk(m.Size, m.Preallocate)
		if err == nil {
			s.mounted, err = serveDisk(m, s.interceptor, s.disk)
		}
	case m.Kind == fileKind:
		s.mounted, err = serveFiles(m, s.interceptor)
	default:
		err = fmt.Errorf("unknown volume kind %q", m.Kind)
	}
	if err != nil {
		return fmt.Errorf("mount FUSE: %w", err)
	}
	s.source = m.Source
	return nil
}
