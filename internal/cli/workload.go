package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/cmderr"
	"storebench/internal/discover"
	"storebench/internal/escape"
	"storebench/internal/nats/config"
	"storebench/internal/nats/natsfs"
	"storebench/internal/units"
	"storebench/internal/worker"
	"storebench/profiles/workload"
)

// group is what the workload flags describe.
type group = workload.StreamGroup

// groupFlag is a flag that sets a part of a stream group.
type groupFlag struct {
	name, usage string
	rare        bool
	set         func(g *group, text string) error
}

// fieldFlag returns the flag for one field of a group.
func fieldFlag[T any](name string, parse parser[T], field func(*group) *T, usage string) groupFlag {
	return groupFlag{
		name: name, usage: usage,
		set: func(g *group, text string) (err error) {
			*field(g), err = parse(text)
			return err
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
		name: "kind", set: setKind,
		usage: "stream `KIND`: stream, workqueue, interest or kv\n; the consumers of kv are watchers",
	},
	settingsFlag("stream", workload.StreamSchema, "max_age=7d,max_bytes=10GiB"),
	settingsFlag("consumer", workload.ConsumerSchema, "ack_policy=all,mem_storage=true").asRare(),
	fieldFlag("rate", messageRate, func(g *group) *float64 { return &g.Rate },
		"`MSG/S` over all streams, such as 5k (default 1000)"),
	fieldFlag("get-rate", getRate, func(g *group) *float64 { return &g.GetRate },
		"`GETS/S` of random keys or messages (default 0)"),
	fieldFlag("size", messageSize, func(g *group) *units.Size { return &g.Size },
		"message `SIZE`, such as 512 or 2KiB (default 1KiB)\n; 1K and 1kB are 1000"),
	fieldFlag("streams", count(1, workload.MaxCount), func(g *group) *int { return &g.Count }, "`N` streams (default 4)"),
	fieldFlag("consumers", count(0, workload.MaxCount), func(g *group) *int { return &g.FirstConsumers().Count },
		"`N` consumers over all streams (default 43)"),
	fieldFlag("fanout", positiveNumber, func(g *group) *float64 { return &g.FirstConsumers().Fanout },
		"`N` consumers per message (default 1)\n; without filters, that is consumers / streams"),
	fieldFlag("replicas", count(1, workload.MaxReplicas), func(g *group) *int { return &g.Replicas },
		"`N` replicas, 1 to 5 (default 3)"),
	fieldFlag("stored", byteSize, func(g *group) *units.Size { return &g.Stored },
		"total `SIZE` of the full streams, such as 200GiB\n (default: what their limits allow)"),
	fieldFlag("keys", count(1, workload.MaxKeys), func(g *group) *int { return &g.Keys },
		"`N` keys in total, each with one value unless --kind or --stream-config specifies otherwise "+
			"(default for kv: as many as fill --stored, or 10,000)").asRare(),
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

// settingsFlag returns the flag that takes KEY=VALUE,... with the settings of a stream or a consumer.
func settingsFlag(noun string, schema workload.Schema, example string) groupFlag {
	return groupFlag{
		name: noun + settingsSuffix, usage: fmt.Sprintf("`LIST` of settings, such as %s\n, by nats-server's names for a %s",
			example, noun),
		set: func(g *group, text string) error {
			if !strings.Contains(text, "=") {
				return errors.New("expected KEY=VALUE, separated by commas; --workload-from reads files")
			}
			settings, err := workload.ParseSettings(text)
			return cmp.Or(err, schema.Apply(g, settings))
		},
	}
}

// settingsSuffix ends the names of the settings flags, which add up if they are repeated.
const settingsSuffix = "-config"

// workloadFlags change the workload of a profile: its only stream group, and its server.
type workloadFlags struct {
	group map[string]string // the text of each groupFlag that was given
	from  discover.Source   // --workload-from and --creds

	natsConfig, version, cipher string
	sync                        *workload.SyncInterval
	semaphore                   int
	memory                      units.Size

	draft bool // the workload is for editing, so it may lack its rates
}

// addGroupFlags adds groupFlags, except for the named ones.
func (f *workloadFlags) addGroupFlags(cmd *cobra.Command, except ...string) {
	f.group = map[string]string{}
	for _, flag := range groupFlags {
		if slices.Contains(except, flag.name) {
			continue
		}
		cmd.Flags().Var(&parsedValue{set: func(text string) error {
			if earlier := f.group[flag.name]; earlier != "" && strings.HasSuffix(flag.name, settingsSuffix) {
				text = earlier + "," + text
			}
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
	addFlag(cmd, &f.sync, "sync", syncInterval, "sync_interval `MODE`: default, always or a duration")
}

// addTo adds all flags.
func (f *workloadFlags) addTo(cmd *cobra.Command) {
	f.addGroupFlags(cmd)
	f.addVersionAndSync(cmd)
	addRepeatedFlag(cmd, &f.from.Locations, "workload-from", nonEmpty,
		"read the workload from a running cluster\n or its files. `SOURCE` is nats://HOST, a nats CLI context, "+
			"a monitoring port (nats-0:8222), or a file from /jsz, nats stream info --json or nats consumer info --json")
	addFlag(cmd, &f.from.Creds, "creds", nonEmpty, "credentials `FILE` for --workload-from nats://HOST")
	addFlag(cmd, &f.natsConfig, "nats-config", nonEmpty,
		"read the server's settings and DIR from this `FILE`")
	addFlag(cmd, &f.cipher, "cipher", cipherName, "encryption `CIPHER`: none (default), chacha or aes")
	addFlag(cmd, &f.semaphore, "io-semaphore", semaphoreSize,
		"max_concurrent_io `SIZE`, 4 to 8192 (default 4096)")
	addFlag(cmd, &f.memory, "memory-limit", byteSize, "server memory `SIZE` (default: this machine's)"+
		"\n, which caches blocks for gets and KV puts; a catch-up that needs more than a given size fails")
	markRare(cmd, "creds", "memory-limit")
}

// applied is what applying the workload flags has found, besides the workload.
type applied struct {
	storeDir string   // of --nats-config
	notes    []string // for the result file
	// unknownRates has the indexes of the stream groups that still lack a rate. Only a draft can have any.
	unknownRates []int
}

// apply changes w. The flags take precedence over nats.conf, and that over --workload-from. ofCluster is set if w
// is for a running cluster, which has its own server settings.
func (f *workloadFlags) apply(cmd *cobra.Command, w *workload.Workload, ofCluster bool) (result applied, err error) {
	if f.from.Creds != "" && !ofCluster && !f.from.IsURL() {
		return result, usagef("--creds requires --workload-from nats://HOST")
	}
	var found discover.Found
	if f.from.Locations != nil {
		if found, err = f.discover(cmd); err != nil {
			return result, err
		}
		w.Streams, result.notes = found.Streams, []string{"workload discovered from " + strings.Join(found.Notes, "; ")}
	}
	if err := f.applyGroup(cmd, w); err != nil {
		return result, err
	}
	switch {
	case found.UnknownStreams == 0:
	case f.group["rate"] != "":
		result.notes = append(result.notes, "the unknown rate was set with --rate")
	case f.draft:
		result.unknownRates = found.UnknownRates
	default:
		return result, unknownRateError(found)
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
	if f.from.Locations != nil {
		if err := f.checkComplete(*w, found.Server, ofCluster); err != nil {
			return result, err
		}
	}
	// Each flag is valid, so they contradict each other.
	if invalid := w.Validate(); len(invalid) > 0 && (w.Rate() > 0 || !f.draft) {
		return result, usagef("%s", invalid[0].Reason)
	}
	return result, nil
}

// unknownRateError returns the usage error for streams whose rate was not discovered. As 0 it would understate the load.
func unknownRateError(found discover.Found) error {
	supply := "add --rate (msg/s)"
	if len(found.Streams) > 1 {
		supply = "fill in the profile that storebench profiles show raft --workload-from SOURCE writes"
	}
	return usagef("the rate of %s is unknown: %s, or measure it under load, with --workload-from for a running "+
		"server or for each of two dumps saved a minute apart", units.Plural(found.UnknownStreams, "stream"), supply)
}

// applyGroup applies groupFlags.
func (f *workloadFlags) applyGroup(cmd *cobra.Command, w *workload.Workload) error {
	g := &w.Streams[0]
	const advice = "and the workload has several: edit the profile, which storebench profiles show writes"
	if len(w.Streams) > 1 {
		return failIfGiven(cmd, "describes a single group of streams, "+advice, groupFlagNames()...)
	} else if len(g.Consumers) > 1 {
		err := failIfGiven(cmd, "describes a single group of consumers, "+advice,
			"kind", "consumers", "fanout", "consumer-config")
		if err != nil {
			return err
		}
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
	if g.ConsumerCount() == 0 {
		return failIfGiven(cmd, "needs consumers, and there are none", "fanout", "consumer-config")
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
		s.MaxFileStore = cmp.Or(units.Size(conf.MaxFileStore), s.MaxFileStore)
		if s.SyncInterval = workload.SyncInterval(conf.SyncInterval); conf.SyncAlways {
			s.SyncInterval = workload.SyncAlways
		}
	}
	s.SyncInterval = *cmp.Or(f.sync, &s.SyncInterval)
	s.Cipher, s.Semaphore = cmp.Or(f.cipher, s.Cipher), cmp.Or(f.semaphore, s.Semaphore)
	s.Memory = cmp.Or(f.memory, s.Memory)
	return nil
}

var readConfigTask = worker.Define("read-config",
	func(ctx context.Context, name string, out worker.Out[config.Config]) error {
		worker.ExitOnCancel(ctx)
		conf, err := config.Read(name)
		out.Send(conf) // its notes are printed even after an error
		return asUsage(err)
	})

// readServerConfig parses a nats-server configuration file. A worker reads the file, unless it is a
// descriptor inherited from the shell, such as /dev/stdin.
func readServerConfig(ctx context.Context, name string) (config.Config, error) {
	if _, inherited := worker.Descriptor(name); inherited {
		conf, err := config.Read(name)
		return conf, asUsage(err)
	}
	conf, err := readConfigTask.Call(ctx, name, name, worker.Timeouts{Idle: worker.IdleTimeout})
	return conf, worker.CommandError(ctx, err)
}

// readConfig parses the --nats-config file in a worker, and prints its warnings. It returns nil without that flag.
func (f *workloadFlags) readConfig(cmd *cobra.Command) (*config.Config, error) {
	if f.natsConfig == "" {
		return nil, nil
	}
	conf, err := readServerConfig(cmd.Context(), f.natsConfig)
	for _, note := range conf.Notes {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", escape.Terminal(note))
	}
	return &conf, err
}

// discover reads the workload of --workload-from, and prints what it found.
func (f *workloadFlags) discover(cmd *cobra.Command) (discover.Found, error) {
	quiet, _ := cmd.Flags().GetBool("quiet") // false for a command without that flag
	progress := newProgress(os.Stderr, quiet, "reading the workload from "+escape.Terminal(f.from.Name()))
	var found discover.Found
	err := cmderr.Interruptible(cmd.Context(), func() (err error) {
		found, err = f.from.Find(cmd.Context(), progress.setStatus)
		return err
	})
	progress.end()
	if err != nil {
		return discover.Found{}, f.from.WrapError(err)
	}
	if found.Version == "" && f.version == "" && f.semaphore == 0 {
		found.Notes = append(found.Notes, "the version is not reported, so "+natsfs.TestedVersion+
			" is assumed: use --server-version")
	}
	for _, line := range found.Notes {
		fmt.Fprintln(cmd.ErrOrStderr(), escape.Terminal(line))
	}
	return found, nil
}

// checkComplete returns a usage error that lists the flags that were neither discovered nor given.
func (f *workloadFlags) checkComplete(w workload.Workload, found discover.Server, ofCluster bool) error {
	var missing []string
	hasSettings := ofCluster || f.natsConfig != ""
	for _, part := range []struct {
		known bool
		flag  string
	}{
		{w.Rate() > 0 || f.draft, "--rate (msg/s), or the rates to a profile from storebench profiles show"},
		{hasSettings || cmp.Or(f.sync, found.Sync) != nil, "--sync default or always (sync_interval)"},
		{hasSettings || f.cipher != "", "--cipher none, chacha or aes (encryption at rest)"},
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
