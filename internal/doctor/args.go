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

	"go.yaml.in/yaml/v3"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/machine"
	"storebench/internal/input"
	"storebench/internal/nats/config"
	"storebench/internal/nats/heap"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/userfile"
	"storebench/internal/worker"
)

// What doctor is given without a flag, and finds out itself.

// Kind is what an argument is.
type Kind string

const (
	kindLog     Kind = "log"
	kindStore   Kind = "store"
	kindVolume  Kind = "volume"
	KindProfile Kind = "heap profile"
	KindBundle  Kind = "bundle"
	kindArchive Kind = "archive"
	kindConfig  Kind = "nats.conf"
	kindServer  Kind = "server"
)

// Names of worker handlers.
const (
	findKind            = "find-kind"
	readSettingsHandler = "read-settings"
)

// port finds an address such as nats-0:8222, [::1]:8222 or nats-0:8222/varz.
var port = regexp.MustCompile(`^([\w.-]+|\[[\da-fA-F:.]+\]):\d{1,5}(/\S*)?$`)

// kindOf says what an argument is. Files may lie on a dead volume, so a worker looks at them.
func kindOf(ctx context.Context, name string) (Kind, error) {
	if _, ok := ServerURL(name); ok {
		if strings.Contains(name, "/debug/pprof") {
			return KindProfile, nil
		}
		return kindServer, nil
	}
	if strings.HasPrefix(name, "nats://") || strings.HasPrefix(name, "tls://") {
		return "", cmderr.Usagef("%s is for clients: name the server's monitoring port, such as nats-0:8222, or log in to the system account: --server %[1]s --creds FILE", name)
	}
	if _, open := userfile.Descriptor(name); open || name == "-" {
		return kindLog, nil
	}
	found, err := worker.Call[Kind](ctx, name, findKind, name)
	if cmderr.IsUsage(err) && port.MatchString(name) {
		return kindServer, nil
	}
	if errors.Is(err, worker.ErrTimeout) { // whoever reads it tells that
		return kindLog, nil
	}
	return found, err
}

// configMap finds one as kubectl prints it.
var configMap = regexp.MustCompile(`(?m)^\s*"?kind"?:\s*"?ConfigMap\b`)

// lookAtKind is the worker's side of kindOf.
func lookAtKind(name string) (Kind, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w; name a log, a store, a volume, a server such as nats-0:8222, a heap profile, a bundle or a nats.conf", name, errors.Unwrap(err))
	case info.IsDir():
		if _, err := storedir.Find(name); err == nil {
			return kindStore, nil
		}
		return kindVolume, nil
	case !info.Mode().IsRegular():
		return kindLog, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	in := bufio.NewReaderSize(f, 4<<10)
	if head, _ := in.Peek(4); bytes.HasPrefix(head, []byte("PK\x03\x04")) {
		return kindArchive, nil
	}
	plain, err := input.Decompress(in)
	if err != nil {
		return kindLog, nil // which says what is wrong with it
	}
	head := make([]byte, 64<<10)
	n, _ := io.ReadFull(plain, head)
	head = head[:n]
	const tarMagic = 257
	switch {
	case len(head) > tarMagic+5 && string(head[tarMagic:tarMagic+5]) == "ustar":
		return KindBundle, nil
	case filepath.Ext(name) == ".conf", configMap.Match(head):
		return kindConfig, nil
	case bytes.HasPrefix(head, []byte("\x7fELF")): // that of nats-server has every line that it can log
		return "", cmderr.Usagef("%s is a program: leave it out", name)
	case bytes.IndexByte(head, 0) >= 0:
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return "", err
		}
		if _, err := heap.Read(f); err == nil {
			return KindProfile, nil
		}
	}
	return kindLog, nil
}

// AddArgs puts each argument where the flag for its kind would. One that is a document of its own is returned with its
// kind, and has to be the only one.
func (f *Options) AddArgs(ctx context.Context, args []string) (alone Kind, err error) {
	f.given = len(args) > 0
	for _, name := range args {
		is, err := kindOf(ctx, name)
		if err != nil {
			return "", err
		}
		switch is {
		case kindLog:
			f.Logs = append(f.Logs, name)
		case kindServer:
			f.Monitors = append(f.Monitors, name)
		case kindStore, kindVolume:
			if f.Store != "" {
				return "", cmderr.Usagef("%s and %s: give one store, or one volume, at a time", f.Store, name)
			}
			f.Store, f.volume = name, is == kindVolume
		case kindArchive:
			if err := f.gathered(ctx, name); err != nil {
				return "", err
			}
		case kindConfig:
			f.configs = append(f.configs, name)
		default:
			if len(args) > 1 {
				return "", cmderr.Usagef("%s is a %s, which is diagnosed alone", name, is)
			}
			alone = is
		}
	}
	return alone, nil
}

// maxArchive bounds what an archive of a large cluster has, packed.
const maxArchive = 1 << 30

// gathered takes the servers of an archive of `nats audit gather`.
func (f *Options) gathered(ctx context.Context, name string) error {
	in, err := input.Open(ctx, name, "archive")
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
		return cmderr.Usagef("%s: %w", name, err)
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
		return worker.CallOnFile(ctx, name, readSettingsHandler, config.Read)
	}
	in, err := input.Open(ctx, name, "ConfigMap")
	if err != nil {
		return config.Config{}, err
	}
	defer in.Close()
	text, err := io.ReadAll(io.LimitReader(in, MaxConfigMap+1))
	if err != nil {
		return config.Config{}, err
	}
	if len(text) > MaxConfigMap {
		return config.Config{}, cmderr.Usagef("%s is larger than a ConfigMap: name the one with nats.conf alone", name)
	}
	var m configMaps
	if err := yaml.Unmarshal(text, &m); err != nil { // its words quote the text
		return config.Config{}, cmderr.Usagef("%s: %snot a ConfigMap as kubectl get configmap NAME -o yaml prints it", name, lineOfError.FindString(err.Error()))
	}
	found := slices.DeleteFunc(append(m.Items, m), func(m configMaps) bool { return m.Data["nats.conf"] == "" })
	if len(found) != 1 {
		return config.Config{}, cmderr.Usagef("%s has %d ConfigMaps with a nats.conf; give one: kubectl get configmap NAME -o yaml", name, len(found))
	}
	c, err := config.Source{LookupEnv: os.LookupEnv, Files: found[0].Data, MaxBytes: MaxConfigMap}.Read("nats.conf")
	if err != nil {
		err = cmderr.Usagef("%s: %w", name, err)
	}
	return c, err
}

// MaxConfigMap is twice what Kubernetes takes, as kubectl apply keeps a copy in it.
const MaxConfigMap = 2 << 20

var lineOfError = regexp.MustCompile(`\bline \d+: `)

// settings judges what is configured.
func (l *collector) settings(ctx context.Context) error {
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

// ServerURL is what names a server by its address.
func ServerURL(name string) (*url.URL, bool) {
	at, err := url.Parse(name)
	return at, err == nil && (at.Scheme == "http" || at.Scheme == "https") && at.Host != ""
}
