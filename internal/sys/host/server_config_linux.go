package host

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"

	"storebench/internal/sys/linux"
)

// readStore finds where a server stores, and what it was told of that. The files that it
// has open tell the truth; arguments and configuration those of a server that has none open.
func (p *process) readStore(s *Server, configured ReadSettings, mostConfigured int64) {
	told := p.arguments()
	if told.config != "" && configured != nil {
		settings, err := p.settings(told.config, mostConfigured, configured)
		p.hide("configuration", err, "storebench check --nats-config says what is wrong with a file")
		s.MaxFileStore, s.Slots = settings.MaxFileStore, settings.Slots
		told.monitor, told.log = cmp.Or(told.monitor, settings.Monitor), cmp.Or(told.log, settings.LogFile)
		told.storeDir, told.name = cmp.Or(told.storeDir, settings.StoreDir), cmp.Or(told.name, settings.Name)
		told.host, told.basePath = cmp.Or(told.host, settings.Host), cmp.Or(told.basePath, settings.BasePath)
		told.jetStream = told.jetStream || settings.JetStream
	}
	if s.StoreDir = told.storeDir; s.StoreDir == "" && told.jetStream {
		temporary, _ := p.variable("TMPDIR")
		s.StoreDir = filepath.Join(cmp.Or(temporary, "/tmp"), "nats") // EnableJetStream in nats-server's jetstream.go
	}
	s.NameSum, s.Monitor, s.Log, s.StoreDir = NameSum(told.name), p.reachable(told), p.absolute(told.log), p.absolute(s.StoreDir)
	p.hide("open files", p.readFiles(s), "")
	if s.StoreDir != "" {
		s.Mount = p.mountOf(s.StoreDir)
	}
}

// settings are those of a configuration, which may lie on a dead volume.
func (p *process) settings(file string, most int64, configured ReadSettings) (Settings, error) {
	type answer struct {
		Settings
		err error
	}
	ctx, stop := context.WithTimeout(context.Background(), configWait)
	defer stop()
	read := answers(ctx, []string{file}, func(file string) answer {
		s, err := configured(file, most, p.variable)
		return answer{s, err}
	})[0]
	if read == nil {
		return Settings{}, fmt.Errorf("no answer within %v", configWait)
	}
	return read.Settings, read.err
}

// link is where one of the links in the process's directory leads; the file is not touched.
func (p *process) link(name string) string {
	target, err := os.Readlink(filepath.Join(p.dir, name))
	if err != nil {
		return "/"
	}
	return target
}

// absolute is a path of the process from its root directory; an empty one stays so.
func (p *process) absolute(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(p.own(p.link("cwd")), path)
}

// own is a path that the kernel tells as the process has it: that of one in a chroot begins with its root directory.
func (p *process) own(path string) string {
	if rest, below := strings.CutPrefix(path+"/", p.link("root")+"/"); below {
		return filepath.Join("/", rest)
	}
	return path
}

// reachable is a monitoring port as this process reaches it: not in another network
// namespace, where the same address is another server's or nobody's, nor on another machine.
func (p *process) reachable(told arguments) string {
	address := told.monitor
	own, err := os.Readlink(filepath.Join(filepath.Dir(p.dir), "self/ns/net"))
	if address == "" || err != nil || p.link("ns/net") != own {
		return ""
	}
	// The process controls every part of the URL, so each is validated. An unchecked
	// port such as "1@example.com" would replace the host.
	scheme := "http"
	if rest, ok := strings.CutPrefix(address, "https://"); ok {
		scheme, address = "https", rest
	}
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return ""
	}
	port, err := strconv.Atoi(portText)
	if err != nil || port < 1 || port > 65535 {
		return ""
	}
	host = cmp.Or(host, strings.Trim(told.host, "[]"))
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	base := strings.TrimSuffix(filepath.Join("/", told.basePath), "/")
	if !ofThisMachine(host) || !plainPath.MatchString(base) {
		return ""
	}
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(port)) + base
}

// plainPath has no query, so that only the endpoints of monitoring are asked for below it.
var plainPath = regexp.MustCompile(`^[\w/.-]{0,100}$`)

// ofThisMachine says whether a server can listen at a host. Anybody can name a process
// nats-server, and must not have this program ask others. No name is looked up for him.
func ofThisMachine(host string) bool {
	ip := net.ParseIP(host)
	switch own, err := os.Hostname(); {
	case ip == nil:
		return host == "localhost" || err == nil && host == own
	case ip.IsLoopback():
		return true
	}
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		one, ok := a.(*net.IPNet)
		return ok && one.IP.Equal(ip)
	})
}

// arguments is what is taken of a command line, and all that is.
type arguments struct {
	jetStream        bool
	storeDir, config string
	monitor, log     string
	name             string
	host, basePath   string
}

func (p *process) arguments() arguments {
	args, err := p.CmdLine()
	if err != nil || len(args) == 0 {
		return arguments{}
	}
	told := parseArguments(args[1:])
	if told.config != "" {
		told.config = filepath.Join(p.dir, "root", p.absolute(told.config))
	}
	return told
}

// parseArguments reads flags as Go's package flag has them: one hyphen or two, the value
// after an equals sign or in the next argument.
func parseArguments(args []string) (told arguments) {
	for i, arg := range args {
		if !strings.HasPrefix(arg, "-") {
			continue
		}
		name, value, valued := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !valued && i+1 < len(args) {
			value = args[i+1]
		}
		switch name {
		case "js", "jetstream":
			told.jetStream = true
		case "sd", "store_dir":
			told.storeDir = value
		case "m", "http_port":
			told.monitor = ":" + value
		case "ms", "https_port":
			told.monitor = "https://:" + value
		case "a", "addr", "net":
			told.host = value
		case "http_base_path":
			told.basePath = value
		case "n", "name", "server_name":
			told.name = value
		case "l", "log":
			told.log = value
		case "c", "config":
			if !strings.HasPrefix(value, "/dev/fd/") { // that leads to what the reader has open, and not the server
				told.config = value
			}
		}
	}
	return told
}

// inStore finds the store_dir above a block or a vote. Its own path may have a directory jetstream, too.
var inStore = regexp.MustCompile(`^(.*)/jetstream/[^/]+/(?:streams|_js_)/[^/]+/(?:msgs/\d+\.blk|tav\.idx)$`)

// readFiles counts the open files, and finds the store by those of its blocks and votes.
func (p *process) readFiles(s *Server) error {
	found := false
	err := p.kernel.OpenFiles(p.PID, func(file linux.OpenFile) {
		s.OpenFiles++
		if found {
			return
		}
		if m := inStore.FindStringSubmatch(file.Target); m != nil {
			s.StoreDir, found = p.own(m[1]), true
		}
	})
	if err != nil {
		return err
	}
	if limits, err := p.Limits(); err == nil {
		s.MaxFiles = int64(min(limits.OpenFiles, 1<<62))
	}
	return nil
}

// mountOf finds the mount below a path by the process's own table; nil where it is hidden.
func (p *process) mountOf(path string) *Mount {
	table, err := os.Open(filepath.Join(p.dir, "mountinfo"))
	if err != nil {
		return nil
	}
	defer table.Close()
	mounts, err := mountinfo.GetMountsFromReader(table, mountinfo.ParentsFilter(filepath.Clean(path)))
	if err != nil || len(mounts) == 0 {
		return nil
	}
	slices.Reverse(mounts) // of two on one mount point the later one hides the earlier
	on := slices.MaxFunc(mounts, func(a, b *mountinfo.Info) int { return len(a.Mountpoint) - len(b.Mountpoint) })
	return &Mount{Point: on.Mountpoint, FileSystem: on.FSType, Number: fmt.Sprintf("%d:%d", on.Major, on.Minor)}
}
