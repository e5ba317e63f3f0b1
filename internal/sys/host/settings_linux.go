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

// readSettings fills in s from the server's flags and, with lower precedence, its configuration.
func (p *process) readSettings(s *Server, readConfig ConfigReader, maxBytes int64) {
	args, _ := p.CmdLine() // empty for a process that has exited
	flags, configPath := parseFlags(args)
	var config Settings
	if configPath != "" && readConfig != nil {
		type result struct {
			Settings
			err error
		}
		ctx, cancel := context.WithTimeout(context.Background(), configTimeout) // the file may be on a hung volume
		defer cancel()
		r := cmp.Or(mapUntilDone(ctx, []string{filepath.Join(p.dir, "root", p.absolute(configPath))}, func(path string) (r result) {
			r.Settings, r.err = readConfig(path, maxBytes, p.lookupEnv)
			return r
		})[0], &result{err: context.DeadlineExceeded})
		config, s.ConfigRejected = r.Settings, r.ConfigRejected
		p.noteUnread("configuration", r.err, "pass the file to storebench doctor to see the error")
	}
	storeDir := cmp.Or(flags.StoreDir, config.StoreDir)
	if storeDir == "" && (flags.JetStream || config.JetStream) {
		tempDir, _ := p.lookupEnv("TMPDIR")
		storeDir = filepath.Join(cmp.Or(tempDir, "/tmp"), "nats") // EnableJetStream in nats-server
	}
	s.StoreDir, s.Log = p.absolute(storeDir), p.absolute(cmp.Or(flags.LogFile, config.LogFile))
	s.NameSum, s.MaxFileStore, s.IOSemaphore = NameSum(cmp.Or(flags.Name, config.Name)), config.MaxFileStore, config.MaxConcurrentIO
	// In another network namespace, the same address belongs to another server or to none.
	if own, err := os.Readlink(filepath.Join(p.machine.Proc, "self/ns/net")); err == nil && p.readlink("ns/net") == own {
		s.Monitor = monitorURL(cmp.Or(flags.Monitor, config.Monitor), cmp.Or(flags.Host, config.Host), cmp.Or(flags.BasePath, config.BasePath))
	}
}

// parseFlags extracts the relevant flags of nats-server, in the syntax of package flag.
func parseFlags(args []string) (s Settings, configPath string) {
	for i, arg := range args {
		if !strings.HasPrefix(arg, "-") {
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !hasValue && i+1 < len(args) {
			value = args[i+1]
		}
		switch name {
		case "js", "jetstream":
			s.JetStream = true
		case "sd", "store_dir":
			s.StoreDir = value
		case "m", "http_port":
			s.Monitor = ":" + value
		case "ms", "https_port":
			s.Monitor = "https://:" + value
		case "a", "addr", "net":
			s.Host = value
		case "http_base_path":
			s.BasePath = value
		case "n", "name", "server_name":
			s.Name = value
		case "l", "log":
			s.LogFile = value
		case "c", "config":
			if !strings.HasPrefix(value, "/dev/fd/") { // that would be a descriptor of this process
				configPath = value
			}
		}
	}
	return s, configPath
}

// plainPath matches a safe http_base_path. It excludes queries, so that only monitoring endpoints are
// requested.
var plainPath = regexp.MustCompile(`^[\w/.-]{0,100}$`)

// monitorURL builds a server's monitoring URL, or returns "" if it would not point to this machine. An
// untrusted process controls all arguments: an unchecked port such as "1@example.com" would replace the
// host.
func monitorURL(address, defaultHost, basePath string) string {
	scheme := "http"
	if rest, ok := strings.CutPrefix(address, "https://"); ok {
		scheme, address = "https", rest
	}
	host, portText, splitErr := net.SplitHostPort(address)
	port, portErr := strconv.Atoi(portText)
	if host = cmp.Or(host, strings.Trim(defaultHost, "[]")); host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	basePath = strings.TrimSuffix(filepath.Join("/", basePath), "/")
	validPort := portErr == nil && port >= 1 && port <= 65535
	localAddress := splitErr == nil && validPort && isLocalHost(host)
	if !localAddress || !plainPath.MatchString(basePath) {
		return ""
	}
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(port)) + basePath
}

// isLocalHost reports whether host is a name or address of this machine. It does not resolve names.
func isLocalHost(host string) bool {
	ip := net.ParseIP(host)
	if ip == nil {
		hostname, err := os.Hostname()
		return host == "localhost" || err == nil && host == hostname
	}
	addrs, _ := net.InterfaceAddrs()
	return ip.IsLoopback() || slices.ContainsFunc(addrs, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// storeFile captures the store_dir of a message block or Raft vote file.
var storeFile = regexp.MustCompile(`^(.*)/jetstream/[^/]+/(?:streams|_js_)/[^/]+/(?:msgs/\d+\.blk|tav\.idx)$`)

// readOpenFiles counts the open files. An open store file overrides the configured store_dir.
func (p *process) readOpenFiles(s *Server) error {
	var match []string
	err := p.machine.OpenFiles(p.PID, func(file linux.OpenFile) {
		if s.OpenFiles++; match == nil {
			match = storeFile.FindStringSubmatch(file.Target)
		}
	})
	if match != nil {
		s.StoreDir = p.trimRoot(match[1])
	}
	if limits, limitsErr := p.Limits(); err == nil && limitsErr == nil {
		s.MaxFiles = int64(min(limits.OpenFiles, 1<<62))
	}
	return err
}

// mountOf returns the mount of path in the process's mount table, or nil.
func (p *process) mountOf(path string) *Mount {
	table, err := os.Open(filepath.Join(p.dir, "mountinfo"))
	if err != nil {
		return nil
	}
	defer table.Close()
	mounts, err := mountinfo.GetMountsFromReader(table, func(m *mountinfo.Info) (skip, stop bool) {
		return path == "" || !strings.HasPrefix(filepath.Clean(path)+"/", strings.TrimSuffix(m.Mountpoint, "/")+"/"), false
	})
	if err != nil || len(mounts) == 0 {
		return nil
	}
	slices.Reverse(mounts) // a later mount hides an earlier one on the same mount point
	m := slices.MaxFunc(mounts, func(a, b *mountinfo.Info) int { return len(a.Mountpoint) - len(b.Mountpoint) })
	return &Mount{MountPoint: m.Mountpoint, FileSystem: m.FSType, Number: fmt.Sprintf("%d:%d", m.Major, m.Minor)}
}

// readlink returns the target of a link in /proc/PID, or "/" if it is not readable.
func (p *process) readlink(name string) string {
	target, _ := os.Readlink(filepath.Join(p.dir, name))
	return cmp.Or(target, "/")
}

// absolute resolves a non-empty path against the working directory of the process.
func (p *process) absolute(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(p.trimRoot(p.readlink("cwd")), path)
}

// trimRoot converts a path reported by the kernel into the one that a chrooted process sees.
func (p *process) trimRoot(path string) string {
	if rest, ok := strings.CutPrefix(path+"/", p.readlink("root")+"/"); ok {
		return filepath.Join("/", rest)
	}
	return path
}
