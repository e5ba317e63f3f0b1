package logrecord

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"storebench/cmd/storebench/internal/oncall/checkup"
)

// site is the servers of one case. Unlike those of natscluster they are any number, each with a file of configuration
// that the case edits, and with the usual ports on a loopback address of its own.
type site struct {
	*testing.T
	program string
	work    string
	net     string // the first three numbers of the addresses
	configs map[int]string
	running map[int]*exec.Cmd
	said    map[string]said // by command
	seen    []checkup.Seen  // by doctor: the servers alone, then with each store
	login   nats.Option     // where a password is not enough
}

var sites atomic.Int32

func newSite(t *testing.T, program string) *site {
	work, err := os.MkdirTemp("/dev/shm", "storebench-record-")
	if err != nil {
		t.Skipf("no memory for the servers: %v", err)
	}
	s := &site{t, program, work, fmt.Sprintf("127.%d.%d.", 1+os.Getpid()%250, sites.Add(1)), map[int]string{}, map[int]*exec.Cmd{}, map[string]said{}, nil, nil}
	t.Cleanup(func() {
		s.kill(s.up()...)
		os.RemoveAll(work)
	})
	return s
}

// Parts of configurations. # is the server's number, and @ with a number the address of that server. A member
// advertises its own, as all connections come from 127.0.0.1.
const (
	alone = `server_name: nats-#
listen: "@#:4222"
http: "@#:8222"
lame_duck_grace_period: "1s"
accounts { SHOP { jetstream: enabled, users: [{user: shop, password: right}] }, SYS { users: [{user: sys, password: right}] } }
system_account: SYS
jetstream { store_dir: "STORE", max_file_store: 1GB, max_memory_store: 64MB }
`
	member = alone + `cluster { name: east, listen: "@#:6222", advertise: "@#:6222", authorization { user: route, password: right, timeout: 5 }
  routes: ["nats://route:right@@0:6222", "nats://route:right@@1:6222", "nats://route:right@@2:6222"] }
`
	hub  = `leafnodes { listen: "@#:7422" }` + "\n"
	leaf = `server_name: nats-#
listen: "@#:4222"
leafnodes { remotes: [{url: "nats://shop:right@@0:7422"}] }
`
	core     = "server_name: nats-#\nlisten: \"@#:4222\"\n"
	gateways = `gateway { name: NAME, listen: "@#:7222", gateways: [{name: east, url: "nats://@0:7222"}, {name: west, url: "nats://@1:7222"}] }` + "\n"
)

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// up are the servers that run.
func (s *site) up() []int { return slices.Sorted(maps.Keys(s.running)) }

func (s *site) host(i int) string { return fmt.Sprint(s.net, 10+i) }

// path is a server's store, or with an ending its log or configuration.
func (s *site) path(i int, rest string) string { return fmt.Sprintf("%s/nats-%d%s", s.work, i, rest) }

// set writes the configuration of servers.
func (s *site) set(config string, servers ...int) *site {
	for _, i := range servers {
		s.configs[i] = config
		text := strings.NewReplacer("#", fmt.Sprint(i), "STORE", s.path(i, "")).Replace(config)
		for j := range 10 {
			text = strings.ReplaceAll(text, fmt.Sprint("@", j, ":"), s.host(j)+":")
		}
		s.must(os.WriteFile(s.path(i, ".conf"), []byte(text), 0o600))
	}
	return s
}

// edit replaces a text in the configuration of a server.
func (s *site) edit(i int, old, with string) *site {
	if !strings.Contains(s.configs[i], old) {
		s.Fatalf("no %q in the configuration", old)
	}
	return s.set(strings.ReplaceAll(s.configs[i], old, with), i)
}

// start starts servers, and waits until each is ready or has had its time to fail.
func (s *site) start(servers ...int) *site {
	for _, i := range servers {
		log, err := os.OpenFile(s.path(i, ".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		s.must(err)
		before := len(s.log(i))
		cmd := exec.Command(s.program, "-c", s.path(i, ".conf"))
		cmd.Stderr, cmd.Env, cmd.SysProcAttr = log, []string{"TZ=UTC"}, &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
		s.must(cmd.Start())
		s.must(log.Close())
		s.running[i] = cmd
		for n := 0; n < 100 && !strings.Contains(s.log(i)[before:], "Server is ready") && !strings.Contains(s.log(i)[before:], "[FTL]"); n++ {
			s.pass(0.1)
		}
	}
	return s
}

func (s *site) log(i int) string {
	text, err := os.ReadFile(s.path(i, ".log"))
	s.must(err)
	return string(text)
}

// rotate drops what all have logged so far.
func (s *site) rotate() *site {
	for i := range s.configs {
		s.must(os.Truncate(s.path(i, ".log"), 0))
	}
	return s
}

func (s *site) signal(with syscall.Signal, servers ...int) *site {
	for _, i := range servers {
		s.must(s.running[i].Process.Signal(with))
	}
	return s
}

// end sends a signal to servers, and waits until they have ended.
func (s *site) end(with syscall.Signal, servers ...int) *site {
	s.signal(with, servers...)
	for _, i := range servers {
		_ = s.running[i].Wait() // how it ended is in its log
		delete(s.running, i)
	}
	return s
}

func (s *site) kill(servers ...int) *site   { return s.end(syscall.SIGKILL, servers...) }
func (s *site) stop(servers ...int) *site   { return s.end(syscall.SIGINT, servers...) }
func (s *site) reload(servers ...int) *site { return s.signal(syscall.SIGHUP, servers...).pass(1) }

func (s *site) pass(seconds float64) *site {
	wait(s.Context(), time.Duration(seconds*float64(time.Second)))
	return s
}

// sh runs a command where the stores are: nats-0, nats-1 and so on.
func (s *site) sh(command string) *site {
	cmd := exec.Command("sh", "-ec", command)
	cmd.Dir = s.work
	if out, err := cmd.CombinedOutput(); err != nil {
		s.Fatalf("%s: %v: %s", command, err, out)
	}
	return s
}

// dial is a client of a server, or nil where that is refused.
func (s *site) dial(i int, login string) *nats.Conn {
	nc, err := nats.Connect("nats://"+login+"@"+s.host(i)+":4222", s.login, nats.NoReconnect(), nats.Timeout(5*time.Second), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return nil
	}
	s.Cleanup(nc.Close)
	return nc
}

// request asks the first server that runs, once.
func (s *site) request(login, subject, body string) error {
	nc := s.dial(s.up()[0], login)
	if nc == nil {
		return nats.ErrNoServers
	}
	defer nc.Close()
	m, err := nc.Request(subject, []byte(body), 2*time.Second)
	if err != nil {
		return err
	}
	var answer struct{ Error *nats.APIError }
	if err := json.Unmarshal(m.Data, &answer); err != nil || answer.Error == nil {
		return err
	}
	return answer.Error
}

// api asks JetStream until it agrees; what is about servers, in the system account.
func (s *site) api(subject, body string) *site {
	s.Helper()
	login := "shop:right"
	if strings.HasPrefix(subject, "SERVER.") || strings.HasPrefix(subject, "META.") || strings.HasPrefix(subject, "ACCOUNT.") {
		login = "sys:right"
	}
	if !strings.Contains(subject, ".API.") { // else it begins with a domain
		subject = "API." + subject
	}
	const notMember = 10044
	unanswered := false // such a request may have removed its server all the same
	try := func() error {
		err := s.request(login, "$JS."+subject, body)
		if refused, is := errors.AsType[*nats.APIError](err); is && refused.ErrorCode == notMember && unanswered {
			return nil
		}
		unanswered = unanswered || errors.Is(err, nats.ErrTimeout)
		return err
	}
	var err error
	for range 6 {
		if err = again(s.Context(), try); err == nil {
			return s
		}
	}
	s.Fatalf("%s: %v", subject, err)
	return nil
}

// stream makes or changes one. Without more settings it has the subject of its name.
func (s *site) stream(verb, name string, replicas int, more ...string) *site {
	s.Helper()
	return s.api("STREAM."+verb+"."+name, fmt.Sprintf(`{%s}`, strings.Join(append(more, fmt.Sprintf(`"name":%q,"num_replicas":%d`, name, replicas)), ",")))
}

// publish sends so many messages to ORDERS, of a size in KiB. What is refused is the case's own business.
func (s *site) publish(n, size int) *site {
	if nc := s.dial(s.up()[0], "shop:right"); nc != nil {
		defer nc.Close()
		for range n {
			_, _ = nc.Request("ORDERS", make([]byte, size<<10), 200*time.Millisecond)
		}
	}
	return s
}

// orders makes the stream ORDERS, with a consumer and messages.
func (s *site) orders(replicas int) *site {
	s.Helper()
	return s.stream("CREATE", "ORDERS", replicas).api("CONSUMER.DURABLE.CREATE.ORDERS.worker", `{"stream_name":"ORDERS","config":{"durable_name":"worker","ack_policy":"explicit"}}`).publish(50, 1)
}

// one is a server without a cluster that has ORDERS, and three is a cluster.
func (s *site) one(more ...string) *site {
	return s.set(alone+strings.Join(more, "\n"), 0).start(0).orders(1)
}

func (s *site) three(more ...string) *site {
	return s.set(member+strings.Join(more, "\n"), all...).form(all...).orders(3).pass(2)
}

// form starts new servers as a cluster. 2.10 sometimes leaves one out of its first meta group: then they begin anew.
func (s *site) form(servers ...int) *site {
	s.Helper()
	probe := func() error {
		return s.request("shop:right", "$JS.API.STREAM.CREATE.PROBE", fmt.Sprintf(`{"name":"PROBE","num_replicas":%d}`, len(servers)))
	}
	for range 5 {
		s.start(servers...)
		for end := time.Now().Add(20 * time.Second); time.Now().Before(end); s.pass(0.5) {
			if probe() == nil {
				return s.api("STREAM.DELETE.PROBE", "")
			}
		}
		s.kill(servers...).rotate().sh("rm -r nats-?/")
	}
	s.Fatal("the servers form no cluster")
	return nil
}

// roll ends and starts the three, one after the other.
func (s *site) roll(with syscall.Signal) *site {
	for _, i := range all {
		s.end(with, i).pass(2).start(i).pass(4).api("STREAM.INFO.ORDERS", "").publish(10, 1)
	}
	return s
}

// send opens a port of the first server, and writes a text. It reads nothing.
func (s *site) send(port, text string) net.Conn {
	c, err := net.Dial("tcp", s.host(0)+":"+port)
	s.must(err)
	s.Cleanup(func() { c.Close() })
	_, _ = c.Write([]byte(text)) // the server may have closed it
	return c
}

// scan does to a port what scanners do.
func (s *site) scan(port string) *site {
	for _, text := range []string{"", "GET / HTTP/1.0\r\n\r\n", "\x16\x03\x01\x00\x05hello", "\r\n\r\n", "OPTIONS / RTSP/1.0\r\n\r\n", ""} {
		c := s.send(port, text)
		s.pass(0.5)
		c.Close()
	}
	return s
}

// logs are those of all servers as they are now, with directories that tell nothing of the machine.
func (s *site) logs() map[string][]byte {
	files := map[string][]byte{}
	for i := range s.configs {
		files[fmt.Sprintf("nats-%d.log", i)] = []byte(strings.NewReplacer(s.path(i, ".conf"), config, s.path(i, ""), storeDir, s.work, storeDir, s.net, "127.0.0.").Replace(s.log(i)))
	}
	return files
}

// keep writes files, and beside them the answers and what doctor has seen.
func (s *site) keep(dir string, files map[string][]byte) {
	for command, a := range s.said {
		text, err := json.Marshal(a)
		s.must(err)
		files[command+".json"] = text
	}
	var err error
	files["seen.json"], err = json.Marshal(s.seen)
	s.must(err)
	s.must(os.MkdirAll(dir, 0o755))
	for name, text := range files {
		s.must(os.WriteFile(filepath.Join(dir, name), text, 0o644))
	}
}
