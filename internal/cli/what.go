package cli

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"storebench/internal/doctor/machine"
	"storebench/internal/nats/config"
	"storebench/internal/nats/heap"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/internal/worker"
)

// What doctor is given without a flag, and finds out itself.

// kind is what an argument is.
type kind string

const (
	aLog      kind = "log"
	aStore    kind = "store"
	aVolume   kind = "volume"
	aProfile  kind = "heap profile"
	aBundle   kind = "bundle"
	anArchive kind = "archive"
	aConfig   kind = "nats.conf"
	aServer   kind = "server"
)

// findKind is the name of the work.
const findKind = "find-kind"

// port finds an address such as nats-0:8222, [::1]:8222 or nats-0:8222/varz.
var port = regexp.MustCompile(`^([\w.-]+|\[[\da-fA-F:.]+\]):\d{1,5}(/\S*)?$`)

// kindOf says what an argument is. Files may lie on a dead volume, so a worker looks at them.
func kindOf(ctx context.Context, name string) (kind, error) {
	if _, ok := serverURL(name); ok {
		if strings.Contains(name, "/debug/pprof") {
			return aProfile, nil
		}
		return aServer, nil
	}
	if strings.HasPrefix(name, "nats://") || strings.HasPrefix(name, "tls://") {
		return "", usagef("%s is for clients: name the server's monitoring port, such as nats-0:8222, or log in to the system account: --server %[1]s --creds FILE", name)
	}
	if _, open := descriptor(name); open || name == "-" {
		return aLog, nil
	}
	found, err := ask[kind](ctx, name, findKind, name)
	if err != nil && exitCode(err) == exitUsage && port.MatchString(name) {
		return aServer, nil
	}
	if errors.Is(err, worker.ErrTimeout) { // whoever reads it tells that
		return aLog, nil
	}
	return found, err
}

// configMap finds one as kubectl prints it.
var configMap = regexp.MustCompile(`(?m)^\s*"?kind"?:\s*"?ConfigMap\b`)

// lookAtKind is the worker's side of kindOf.
func lookAtKind(name string) (kind, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w; name a log, a store, a volume, a server such as nats-0:8222, a heap profile, a bundle or a nats.conf", name, errors.Unwrap(err))
	case info.IsDir():
		if _, err := storedir.Find(name); err == nil {
			return aStore, nil
		}
		return aVolume, nil
	case !info.Mode().IsRegular():
		return aLog, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	in := bufio.NewReaderSize(f, 4<<10)
	if head, _ := in.Peek(4); bytes.HasPrefix(head, []byte("PK\x03\x04")) {
		return anArchive, nil
	}
	plain, err := unpack(in)
	if err != nil {
		return aLog, nil // which says what is wrong with it
	}
	head := make([]byte, 64<<10)
	n, _ := io.ReadFull(plain, head)
	head = head[:n]
	const tarMagic = 257
	switch {
	case len(head) > tarMagic+5 && string(head[tarMagic:tarMagic+5]) == "ustar":
		return aBundle, nil
	case filepath.Ext(name) == ".conf", configMap.Match(head):
		return aConfig, nil
	case bytes.HasPrefix(head, []byte("\x7fELF")): // that of nats-server has every line that it can log
		return "", usagef("%s is a program: leave it out", name)
	case bytes.IndexByte(head, 0) >= 0:
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return "", err
		}
		if _, err := heap.Read(f); err == nil {
			return aProfile, nil
		}
	}
	return aLog, nil
}

// take puts each argument where the flag for its kind would. One that is a document of its own is returned with its
// kind, and has to be the only one.
func (f *doctorFlags) take(ctx context.Context, args []string) (alone kind, err error) {
	f.given = len(args) > 0
	for _, name := range args {
		is, err := kindOf(ctx, name)
		if err != nil {
			return "", err
		}
		switch is {
		case aLog:
			f.logs = append(f.logs, name)
		case aServer:
			f.monitors = append(f.monitors, name)
		case aStore, aVolume:
			if f.store != "" {
				return "", usagef("%s and %s: give one store, or one volume, at a time", f.store, name)
			}
			f.store, f.volume = name, is == aVolume
		case anArchive:
			if err := f.gathered(ctx, name); err != nil {
				return "", err
			}
		case aConfig:
			f.configs = append(f.configs, name)
		default:
			if len(args) > 1 {
				return "", usagef("%s is a %s, which is diagnosed alone", name, is)
			}
			alone = is
		}
	}
	return alone, nil
}

// maxArchive bounds what an archive of a large cluster has, packed.
const maxArchive = 1 << 30

// gathered takes the servers of an archive of `nats audit gather`.
func (f *doctorFlags) gathered(ctx context.Context, name string) error {
	in, err := openFile(ctx, name, "archive")
	if err != nil {
		return err
	}
	defer in.Close()
	data, err := io.ReadAll(io.LimitReader(in, maxArchive))
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err == nil {
		var servers []*monitor.Server
		servers, err = monitor.Archived(archive)
		f.archived = append(f.archived, servers...)
	}
	if err != nil {
		return usagef("%s: %w", name, err)
	}
	return nil
}

// configMaps is one ConfigMap, or the list that kubectl prints where none is named.
type configMaps struct {
	Data  map[string]string
	Items []configMaps
}

// readSettings reads a nats.conf, or the one in a ConfigMap.
func readSettings(ctx context.Context, name string) (config.Config, error) {
	if filepath.Ext(name) == ".conf" {
		return askOfFile(ctx, name, readConfig, config.Read)
	}
	in, err := openFile(ctx, name, "ConfigMap")
	if err != nil {
		return config.Config{}, err
	}
	defer in.Close()
	text, err := io.ReadAll(io.LimitReader(in, maxConfigMap+1))
	if err != nil {
		return config.Config{}, err
	}
	if len(text) > maxConfigMap {
		return config.Config{}, usagef("%s is larger than a ConfigMap: name the one with nats.conf alone", name)
	}
	var m configMaps
	if err := yaml.Unmarshal(text, &m); err != nil { // its words quote the text
		return config.Config{}, usagef("%s: %snot a ConfigMap as kubectl get configmap NAME -o yaml prints it", name, lineOfError.FindString(err.Error()))
	}
	found := slices.DeleteFunc(append(m.Items, m), func(m configMaps) bool { return m.Data["nats.conf"] == "" })
	if len(found) != 1 {
		return config.Config{}, usagef("%s has %d ConfigMaps with a nats.conf; give one: kubectl get configmap NAME -o yaml", name, len(found))
	}
	c, err := config.Source{Variable: os.LookupEnv, Files: found[0].Data, Most: maxConfigMap}.Read("nats.conf")
	if err != nil {
		err = usagef("%s: %w", name, err)
	}
	return c, err
}

// maxConfigMap is twice what Kubernetes takes, as kubectl apply keeps a copy in it.
const maxConfigMap = 2 << 20

var lineOfError = regexp.MustCompile(`\bline \d+: `)

// settings judges what is configured.
func (l *looking) settings(ctx context.Context) error {
	for _, name := range l.configs {
		c, err := readSettings(ctx, name)
		if err != nil {
			return err
		}
		l.seen.Settings = append(l.seen.Settings, machine.Settings(name, c)...)
		l.seen.Configured = append(l.seen.Configured, name)
	}
	return nil
}
