package doctor

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/input"
	"storebench/internal/nats/heap"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/userfile"
	"storebench/internal/worker"
)

// argKind is the type of a command-line argument.
type argKind string

const (
	logArg     argKind = "log"
	storeArg   argKind = "store"
	volumeArg  argKind = "volume"
	heapArg    argKind = "heap profile"
	bundleArg  argKind = "bundle"
	archiveArg argKind = "archive" // of nats audit gather
	configArg  argKind = "configuration"
	serverArg  argKind = "server"
)

// AddArgs adds each argument to the options according to its type. It returns a usage error
// for an argument that does not exist, or that cannot be combined with the others.
func (o *Options) AddArgs(ctx context.Context, args []string) error {
	kinds, errs := make([]argKind, len(args)), make([]error, len(args))
	var workers errgroup.Group
	workers.SetLimit(16) // concurrent, so that the timeouts of a hung volume do not add up
	for i, arg := range args {
		workers.Go(func() error {
			kinds[i], errs[i] = classify(ctx, arg)
			return nil
		})
	}
	_ = workers.Wait() // errs has the errors in the order of the arguments
	for i, arg := range args {
		if errors.Is(errs[i], worker.ErrTimeout) {
			o.addHung(arg, kinds[i], errs[i])
			continue
		} else if errs[i] != nil {
			return errs[i]
		}
		switch kinds[i] {
		case logArg:
			o.Logs = append(o.Logs, arg)
		case serverArg:
			o.Monitors = append(o.Monitors, arg)
		case heapArg:
			o.heaps = append(o.heaps, arg)
		case configArg:
			o.configs = append(o.configs, arg)
		case storeArg, volumeArg:
			if o.Store != "" {
				return cmderr.Usagef("%s and %s: specify one store or volume at a time", o.Store, arg)
			}
			o.Store, o.volumeOnly = arg, kinds[i] == volumeArg
		case archiveArg:
			if err := o.addArchive(ctx, arg); err != nil {
				return err
			}
		case bundleArg:
			if len(args) > 1 || o.hasSources() {
				return cmderr.Usagef("%s is a bundle, which cannot be combined with other sources", arg)
			}
			o.bundle = arg
		}
	}
	if o.Resident != 0 && len(o.heaps) != 1 {
		return cmderr.Usagef("--rss needs exactly one heap profile")
	}
	return nil
}

// fileName matches the names that suggest a file, for a path that cannot be examined.
var fileName = regexp.MustCompile(`\.(?:log|conf|ya?ml|json|txt|gz|zst|zip|pprof)(?:[.-][\d.-]*\d)?$`)

// addHung records an argument whose volume did not respond. kind is empty if even its type is unknown.
func (o *Options) addHung(arg string, kind argKind, err error) {
	source := diagnosis.Store
	if kind == logArg || kind == "" && fileName.MatchString(arg) {
		source = diagnosis.Logs
	} else if o.Store == "" {
		o.Store, o.volumeOnly = arg, true // the mount table and the kernel may explain the hang
	}
	o.hung = append(o.hung, (&collector{}).gap(source, arg, err, true))
}

// hostPort matches an address such as nats-0:8222, [::1]:8222 or nats-0:8222/varz.
var hostPort = regexp.MustCompile(`^([\w.-]+|\[[\da-fA-F:.]+\]):\d{1,5}(/\S*)?$`)

// classify determines the type of an argument from its syntax or, in a worker, from the file's contents.
func classify(ctx context.Context, arg string) (argKind, error) {
	_, inherited := userfile.Descriptor(arg)
	switch _, isURL := httpURL(arg); {
	case arg == "":
		return "", cmderr.Usagef("an argument is empty")
	case isURL && strings.Contains(arg, "/debug/pprof"):
		return heapArg, nil
	case isURL:
		return serverArg, nil
	case strings.HasPrefix(arg, "nats://") || strings.HasPrefix(arg, "tls://"):
		return "", cmderr.Usagef("a nats:// or tls:// URL is for clients: specify the monitoring address, such as nats-0:8222, or log in to the system account with --server URL --creds FILE")
	case inherited || arg == "-":
		return logArg, nil
	}
	kind, err := worker.Call[argKind](ctx, arg, classifyHandler, arg)
	if noFile := cmderr.IsUsage(err) || errors.Is(err, worker.ErrTimeout); noFile && hostPort.MatchString(arg) {
		return serverArg, nil
	}
	return kind, err
}

// httpURL parses arg and reports whether it is an HTTP or HTTPS URL.
func httpURL(arg string) (*url.URL, bool) {
	u, err := url.Parse(arg)
	if err != nil {
		return u, false
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return u, isHTTP && u.Host != ""
}

// configMapKind matches a ConfigMap as kubectl prints it.
var configMapKind = regexp.MustCompile(`(?m)^\s*"?kind"?:\s*"?ConfigMap\b`)

// sendKind is the worker handler of classify.
func sendKind(_ context.Context, name string, out *worker.Encoder) error {
	kind, err := classifyFile(name, func(guess argKind) { out.Send(guess) })
	out.Send(kind)
	return cmderr.AsUsage(err)
}

// classifyFile determines the type of a file from its contents, and treats anything unrecognized as a log.
// It calls guess before it reads, which may hang.
func classifyFile(name string, guess func(argKind)) (argKind, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w; specify a log, a store, a volume, a monitoring address such as nats-0:8222, a heap profile, a nats.conf or a bundle", name, errors.Unwrap(err))
	case info.IsDir():
		guess(volumeArg)
		return classifyDir(name)
	case info.Mode()&os.ModeDevice != 0:
		return "", fmt.Errorf("%s is a device: specify a directory on its file system", name)
	case !info.Mode().IsRegular():
		return logArg, nil
	}
	guess(logArg)
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	in := bufio.NewReader(f)
	if magic, _ := in.Peek(4); string(magic) == "PK\x03\x04" {
		return archiveArg, nil
	}
	plain, err := input.Decompress(in)
	if err != nil {
		return logArg, nil // reading it reports the error
	}
	head, _ := io.ReadAll(io.LimitReader(plain, 64<<10))
	const tarMagicOffset = 257
	switch {
	case len(head) > tarMagicOffset && bytes.HasPrefix(head[tarMagicOffset:], []byte("ustar")):
		return bundleArg, nil
	case filepath.Ext(name) == ".conf", configMapKind.Match(head):
		return configArg, nil
	case bytes.HasPrefix(head, []byte("\x7fELF")): // nats-server's binary contains every message that it can log
		return "", fmt.Errorf("%s is an executable, not a log", name)
	case bytes.IndexByte(head, 0) >= 0:
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return "", err
		}
		if _, err := heap.Read(f); err == nil {
			return heapArg, nil
		}
	}
	return logArg, nil
}

// classifyDir distinguishes a store from a plain volume. It rejects a directory of logs, which would
// otherwise be CLEAR without any log being read.
func classifyDir(dir string) (argKind, error) {
	if _, err := storedir.Find(dir); err == nil {
		return storeArg, nil
	}
	entries, _ := os.ReadDir(dir) // examining the volume reports the error
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Type().IsRegular() && strings.Contains(e.Name(), ".log") }) {
		return "", fmt.Errorf("%s contains logs but no JetStream store: specify the files, as in %s", dir, filepath.Join(dir, "*.log*"))
	}
	return volumeArg, nil
}

// maxArchiveSize limits a compressed archive, in bytes.
const maxArchiveSize = 1 << 30

// addArchive adds the servers in an archive of nats audit gather.
func (o *Options) addArchive(ctx context.Context, name string) error {
	in, err := input.Open(ctx, name, "archive")
	if err != nil {
		return err
	}
	defer in.Close()
	data, err := io.ReadAll(io.LimitReader(in, maxArchiveSize))
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return cmderr.Usagef("%s: %w", name, err)
	}
	servers, err := monitor.ReadArchive(archive)
	if err != nil {
		return cmderr.Usagef("%s: %w", name, err)
	}
	o.archived = append(o.archived, servers...)
	return nil
}
