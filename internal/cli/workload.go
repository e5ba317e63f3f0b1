package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/cmderr"
	"storebench/internal/discover"
	"storebench/internal/nats/config"
	"storebench/internal/nats/natsfs"
	"storebench/internal/page/html"
	"storebench/internal/worker"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// group is what the workload flags describe.
type group = workload.StreamGroup

// groupFlag is a flag that sets a part of a stream group.
type groupFlag struct {
	name, usage string
	rare        bool
	set         func(g *group, text string) error
	get         func(g *group) string // the text that reproduces the setting; "" for its default
}

// fieldFlag returns the flag for one field of a group.
func fieldFlag[T comparable](name string, parse parser[T], field func(*group) *T, usage string) groupFlag {
	return groupFlag{
		name: name, usage: usage,
		set: func(g *group, text string) (err error) {
			*field(g), err = parse(text)
			return err
		},
		get: func(g *group) string {
			var zero T
			if *field(g) == zero && name != "consumers" {
				return ""
			}
			if x, ok := any(*field(g)).(float64); ok { // the flags take no exponent
				return strconv.FormatFloat(x, 'f', -1, 64)
			}
			return fmt.Sprint(*field(g))
		},
	}
}

func (f groupFlag) asRare() groupFlag {
	f.rare = true
	return f
}

// groupFlags are the workload flags, in the order in which they apply. A setting that nats-server has
// needs no flag of its own: see workload.StreamSchema.
var groupFlags = []groupFlag{
	{
		name: "kind", set: setKind, get: func(g *group) string { return g.Config.Kind() },
		usage: "`KIND` of the streams: stream, workqueue, interest or kv; " +
			"the consumers of kv are watchers, which write nothing",
	},
	settingsFlag("stream", workload.StreamSchema, func(g *group) any { return g.Config },
		"max_age=1h,persist_mode=async"),
	settingsFlag("consumer", workload.ConsumerSchema, func(g *group) any { return g.FirstConsumers().Config },
		"ack_policy=all,mem_storage=true").asRare(),
	fieldFlag("rate", messageRate, func(g *group) *float64 { return &g.Rate },
		"total publish rate of all streams in `MSG/S`, such as 5k"),
	fieldFlag("size", messageSize, func(g *group) *measure.Size { return &g.Size },
		"message `SIZE`, such as 512 or 2KiB (1K = 1kB = 1000)"),
	fieldFlag("streams", count(1, workload.MaxCount), func(g *group) *int { return &g.Count }, "`N` streams"),
	fieldFlag("consumers", count(0, workload.MaxCount), func(g *group) *int { return &g.FirstConsumers().Count },
		"`N` consumers in total"),
	fieldFlag("fanout", positiveNumber, func(g *group) *float64 { return &g.FirstConsumers().Fanout },
		"`N` consumers that receive each message, on average (default 1)"),
	fieldFlag("replicas", count(1, workload.MaxReplicas), func(g *group) *int { return &g.Replicas },
		"`N` replicas per stream and consumer, 1 to 5"),
	fieldFlag("stored", byteSize, func(g *group) *measure.Size { return &g.Stored },
		"total `SIZE` of all streams, such as 200GB"),
	fieldFlag("keys", count(1, workload.MaxKeys), func(g *group) *int { return &g.Keys },
		"`N` keys in total, each with one value unless --kind or --stream-config specifies otherwise "+
			"(default for kv: 10,000)").asRare(),
	fieldFlag("erase-rate", messageRate, func(g *group) *float64 { return &g.EraseRate },
		"total rate of deletes that erase a message in `MSG/S`, at most --rate").asRare(),
	fieldFlag("atomic-batch", count(1, workload.MaxAtomicBatch), func(g *group) *int { return &g.AtomicBatch },
		"publish in atomic batches of `N` messages").asRare(),
	fieldFlag("compression", oneOf(workload.CompressionNone, workload.CompressionS2),
		func(g *group) *string { return &g.Config.Compression }, "stream compression `MODE`: none or s2").asRare(),
}

func groupFlagNames() (names []string) {
	for _, flag := range groupFlags {
		names = append(names, flag.name)
	}
	return names
}

// setKind changes the kind of g. The settings of the old kind do not apply to another.
func setKind(g *group, text string) error {
	kind, err := oneOf(workload.KindStream, workload.KindWorkQueue, workload.KindInterest, workload.KindKV)(text)
	if err == nil && kind != g.Config.Kind() {
		g.SetKind(kind)
		g.Keys = 0
	}
	return err
}

// settingsFlag returns the flag that takes KEY=VALUE,... or a JSON file with the settings of a stream or a consumer.
// config returns the part of a group that they change.
func settingsFlag(noun string, schema workload.Schema, config func(*group) any, example string) groupFlag {
	name := noun + "-config"
	handler := worker.Register("read-"+name, worker.FileHandler(schema.ReadFile))
	settingsReaders[name] = func(ctx context.Context, path string) (workload.Settings, error) {
		return worker.CallOnFile(ctx, path, handler, schema.ReadFile)
	}
	return groupFlag{
		name: name,
		usage: fmt.Sprintf("nats-server's %s `SETTINGS`, such as %s, or a file from nats %[1]s info --json",
			noun, example),
		set: func(g *group, text string) error {
			if text == "" {
				return errors.New("expected KEY=VALUE or a JSON file")
			} else if isSettingsFile(text) { // see readSettingsFiles
				return nil
			}
			settings, err := workload.ParseSettings(text)
			return cmp.Or(err, schema.Apply(g, settings))
		},
		get: func(g *group) string {
			var ofKind group
			ofKind.SetKind(g.Config.Kind())
			ofKind.Config.Compression = g.Config.Compression // it has its own flag
			if g.ConsumerCount() == 0 {
				ofKind.Consumers = nil
			}
			return schema.Changes(config(&ofKind), config(g), g.NotCovered).String()
		},
	}
}

// settingsReaders read the files of the settings flags in a worker, by the name of the flag.
var settingsReaders = map[string]func(ctx context.Context, path string) (workload.Settings, error){}

// inlineSettings matches the start of KEY=VALUE,...
var inlineSettings = regexp.MustCompile(`^[\w-]+ *=`)

func isSettingsFile(text string) bool { return text != "" && !inlineSettings.MatchString(text) }

// workloadFlags change the workload of a profile: its only stream group, and its server.
type workloadFlags struct {
	group map[string]string // the text of each groupFlag that was given
	from  discover.Source   // --workload-from and --creds

	natsConfig, version, cipher string
	sync                        *workload.SyncInterval
	semaphore                   int
}

// addGroupFlags adds groupFlags, except for the named ones.
func (f *workloadFlags) addGroupFlags(cmd *cobra.Command, except ...string) {
	f.group = map[string]string{}
	for _, flag := range groupFlags {
		if slices.Contains(except, flag.name) {
			continue
		}
		cmd.Flags().Var(&parsedValue{set: func(text string) error {
			f.group[flag.name] = text
			return flag.set(&group{}, text)
		}}, flag.name, flag.usage)
		if flag.rare {
			markRare(cmd, flag.name)
		}
	}
}

// addVersionAndSync adds the server flags that every command takes as a single value.
func (f *workloadFlags) addVersionAndSync(cmd *cobra.Command) {
	addFlag(cmd, &f.version, "server-version", serverVersion, "use the defaults of nats-server `VERSION` (2.10+)")
	addFlag(cmd, &f.sync, "sync", syncInterval, "sync_interval `MODE`: default (2m), always, or a duration")
}

// addTo adds all flags.
func (f *workloadFlags) addTo(cmd *cobra.Command) {
	f.addGroupFlags(cmd)
	f.addVersionAndSync(cmd)
	addFlag(cmd, &f.from.Location, "workload-from", nonEmpty,
		"read the workload from a running cluster; `SOURCE` is a monitoring port (nats-0:8222), "+
			"a nats CLI context or nats://HOST; other flags override it")
	addFlag(cmd, &f.from.Creds, "creds", nonEmpty, "credentials `FILE` for --workload-from nats://HOST")
	addFlag(cmd, &f.natsConfig, "nats-config", nonEmpty,
		"read the server settings from this nats.conf `FILE`; its store_dir is the default DIR")
	addFlag(cmd, &f.cipher, "cipher", cipherName, "`CIPHER` for encryption at rest: none, chacha or aes")
	addFlag(cmd, &f.semaphore, "io-semaphore", semaphoreSize,
		"`SIZE` of the I/O semaphore (max_concurrent_io), 4 to 8192 (default: 4096, or that of the profile or server)")
	markRare(cmd, "creds")
}

// applied is what applying the workload flags has found, besides the workload.
type applied struct {
	storeDir string   // of --nats-config
	notes    []string // for the result file
}

// apply changes w. The flags take precedence over nats.conf, and that over --workload-from. ofCluster is set if w
// is for a running cluster, which has its own server settings.
func (f *workloadFlags) apply(cmd *cobra.Command, w *workload.Workload, ofCluster bool) (result applied, err error) {
	if f.from.Creds != "" && !ofCluster && !strings.Contains(f.from.Location, "://") {
		return result, usagef("--creds requires --workload-from nats://HOST")
	}
	var found discover.Found
	if f.from.Location != "" {
		if found, err = f.discover(cmd); err != nil {
			return result, err
		}
		w.Streams = []group{found.Group()}
		result.notes = []string{"workload discovered from a cluster: " + strings.Join(found.Describe(), "; ")}
	}
	if err := f.applyGroup(cmd, w); err != nil {
		return result, err
	}
	conf, err := f.readConfig(cmd)
	if err != nil {
		return result, err
	}
	if conf != nil {
		result.storeDir, result.notes = conf.StoreDir, append(result.notes, conf.Notes...)
		if f.cipher == "" { // --cipher makes the assumptions moot
			result.notes = append(result.notes, conf.Assumed...)
		}
	}
	if ofCluster {
		found = discover.Found{}
	}
	if err := f.applyServer(&w.Server, found.Server, conf); err != nil {
		return result, err
	}
	w.Normalize()
	if f.from.Location != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), html.EscapeTerminal(f.asFlags(*w, ofCluster)))
		if err := f.checkComplete(*w, found.Server, ofCluster); err != nil {
			return result, err
		}
	}
	if invalid := w.Validate(); len(invalid) > 0 { // each flag is valid, so they contradict each other
		return result, usagef("%s", invalid[0].Reason)
	}
	return result, nil
}

// applyGroup applies groupFlags.
func (f *workloadFlags) applyGroup(cmd *cobra.Command, w *workload.Workload) error {
	g := &w.Streams[0]
	if len(w.Streams) > 1 || len(g.Consumers) > 1 {
		return failIfGiven(cmd,
			"describes a single group of streams and consumers, and the profile has several: edit it",
			groupFlagNames()...)
	}
	if err := f.readSettingsFiles(cmd.Context()); err != nil {
		return err
	}
	for _, flag := range groupFlags {
		if text := f.group[flag.name]; text != "" {
			if err := flag.set(g, text); err != nil {
				return usagef("--%s: %w", flag.name, err)
			}
		}
	}
	kindGiven := f.group["kind"] != "" || strings.Contains(f.group["stream-config"], "max_msgs_per_subject")
	if f.group["keys"] != "" && !kindGiven && g.Config.Kind() == workload.KindStream {
		g.Config.MaxMsgsPerSubject = 1
	}
	if g.ConsumerCount() == 0 && f.group["fanout"] != "" {
		return usagef("--fanout needs consumers, and there are none")
	}
	return nil
}

// readSettingsFiles replaces the paths among the settings flags with the settings in those files.
func (f *workloadFlags) readSettingsFiles(ctx context.Context) error {
	for name, read := range settingsReaders {
		if isSettingsFile(f.group[name]) {
			settings, err := read(ctx, f.group[name])
			if err != nil {
				return fmt.Errorf("--%s: %w", name, err)
			}
			f.group[name] = settings.String()
		}
	}
	return nil
}

// applyServer applies what was discovered of a server, then nats.conf, which may be nil, and then the flags.
func (f *workloadFlags) applyServer(s *workload.Server, found discover.Server, conf *config.Config) error {
	if f.version != "" { // the default semaphore of a version replaces that of the profile
		s.Version, s.Semaphore = f.version, 0
	} else if found.Version != "" {
		s.Version, s.Semaphore = found.Version, found.IOSemaphore
	}
	s.SyncInterval = *cmp.Or(found.Sync, &s.SyncInterval)
	if conf != nil {
		if conf.MaxConcurrentIO > 0 && f.semaphore == 0 && s.Version != "" && !natsfs.HasMaxConcurrentIO(s.Version) {
			return usagef("%s sets max_concurrent_io, which nats-server %s does not support: specify the version that "+
				"uses this file (2.12.14, 2.14.4, 2.15 or newer), or omit the file", f.natsConfig, s.Version)
		}
		s.Cipher, s.Semaphore = string(conf.Cipher), cmp.Or(conf.MaxConcurrentIO, s.Semaphore)
		if s.SyncInterval = workload.SyncInterval(conf.SyncInterval); conf.SyncAlways {
			s.SyncInterval = workload.SyncAlways
		}
	}
	s.SyncInterval = *cmp.Or(f.sync, &s.SyncInterval)
	s.Cipher, s.Semaphore = cmp.Or(f.cipher, s.Cipher), cmp.Or(f.semaphore, s.Semaphore)
	return nil
}

var readConfig = worker.Register("read-config", worker.FileHandler(config.Read))

// readConfig parses the --nats-config file in a worker, and prints its warnings. It returns nil without that flag.
func (f *workloadFlags) readConfig(cmd *cobra.Command) (*config.Config, error) {
	if f.natsConfig == "" {
		return nil, nil
	}
	conf, err := worker.CallOnFile(cmd.Context(), f.natsConfig, readConfig, config.Read)
	conf.Notes = append(conf.Rejected, conf.Notes...)
	for _, note := range conf.Notes {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", html.EscapeTerminal(note))
	}
	return &conf, err
}

// discover reads the workload of --workload-from, and prints what it found.
func (f *workloadFlags) discover(cmd *cobra.Command) (discover.Found, error) {
	quiet, _ := cmd.Flags().GetBool("quiet") // false for a command without that flag
	progress := newProgress(os.Stderr, quiet, "reading the workload from "+html.EscapeTerminal(f.from.Name()))
	var found discover.Found
	err := cmderr.Interruptible(cmd.Context(), func() (err error) {
		found, err = f.from.Find(cmd.Context(), progress.setStatus)
		return err
	})
	progress.end()
	if err != nil {
		return discover.Found{}, f.from.WrapError(err)
	}
	for _, line := range found.Describe() {
		fmt.Fprintln(cmd.ErrOrStderr(), html.EscapeTerminal(line))
	}
	return found, nil
}

// asFlags returns the flags that reproduce a workload of one group.
func (f *workloadFlags) asFlags(w workload.Workload, ofCluster bool) string {
	var words []string
	add := func(name, value string) {
		if value != "" {
			words = append(words, "--"+name, value)
		}
	}
	g := w.Clone().Streams[0]
	for _, flag := range groupFlags {
		add(flag.name, flag.get(&g))
	}
	if s := w.Server; !ofCluster {
		add("sync", s.SyncInterval.String())
		add("cipher", cmp.Or(s.Cipher, f.cipher))
		if add("server-version", s.Version); s.Semaphore > 0 {
			add("io-semaphore", fmt.Sprint(s.Semaphore))
		}
	}
	return strings.Join(words, " ")
}

// checkComplete returns a usage error that lists the flags that were neither discovered nor given.
func (f *workloadFlags) checkComplete(w workload.Workload, found discover.Server, ofCluster bool) error {
	var missing []string
	hasSettings := ofCluster || f.natsConfig != ""
	for _, part := range []struct {
		known bool
		flag  string
	}{
		{w.Rate() > 0, "--rate (msg/s)"},
		{w.Streams[0].Size > 0, "--size (message size)"},
		{hasSettings || cmp.Or(f.sync, found.Sync) != nil, "--sync default or always (sync_interval)"},
		{hasSettings || f.cipher != "", "--cipher none, chacha or aes (encryption at rest)"},
		{ofCluster || w.Server.Version != "" || f.semaphore > 0, "--server-version, such as " + natsfs.TestedVersion},
	} {
		if !part.known {
			missing = append(missing, part.flag)
		}
	}
	if missing == nil {
		return nil
	}
	return usagef("%s does not report all settings; add %s", f.from.Name(), strings.Join(missing, ", and "))
}
