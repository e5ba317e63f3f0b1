package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/discover"
	"storebench/internal/engine/worker"
	"storebench/internal/nats/config"
	"storebench/internal/nats/natsfs"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
	"storebench/internal/upstream"
)

// streamGroup is what the workload flags describe.
type streamGroup = workload.StreamGroup

// groupFlag is a flag that sets a part of a stream group.
type groupFlag struct {
	name  string
	usage string
	rare  bool // only --help-all lists the flag
	set   func(g *streamGroup, text string) error
	// setAll applies the flag to several groups. It is nil if the flag can only describe one.
	setAll func(w *workload.Workload, text string) error
}

// fieldFlag returns a flag that parses its text into one field of a stream group. field selects that field.
func fieldFlag[T any](name string, parse command.Parser[T], field func(*streamGroup) *T, usage string) groupFlag {
	return groupFlag{
		name:  name,
		usage: usage,
		set: func(g *streamGroup, text string) (err error) {
			*field(g), err = parse(text)
			return err
		},
	}
}

func (f groupFlag) asRare() groupFlag {
	f.rare = true
	return f
}

// forEachGroup returns f as a setting that every group gets.
func (f groupFlag) forEachGroup() groupFlag {
	f.setAll = func(w *workload.Workload, text string) error {
		for i := range w.Streams {
			if err := f.set(&w.Streams[i], text); err != nil {
				return err
			}
		}
		return nil
	}
	return f
}

// asTotal returns f as a total over all groups. divide gets a group with only that value.
func (f groupFlag) asTotal(divide func(w *workload.Workload, total streamGroup)) groupFlag {
	f.setAll = func(w *workload.Workload, text string) error {
		var total streamGroup
		if err := f.set(&total, text); err != nil {
			return err
		}
		divide(w, total)
		return nil
	}
	return f
}

// groupFlags are the workload flags, in the order in which they apply. A setting that nats-server has
// needs no flag of its own: see workload.StreamSchema.
var groupFlags = []groupFlag{
	{
		name: "kind", set: setKind,
		usage: "stream, workqueue, interest or kv (default stream)\n. If `KIND` is kv, the consumers are watchers",
	},
	settingsFlag("stream", workload.StreamSchema, "max_age=7d,max_bytes=10GiB").forEachGroup(),
	settingsFlag("consumer", workload.ConsumerSchema, "ack_policy=all,mem_storage=true").asRare(),
	groupFlag{name: "rate", set: setRate, usage: "total publish rate, such as 5k (default 1000)\n, in `MSG/S` over all streams, at the peak"}.
		asTotal(func(w *workload.Workload, total streamGroup) { w.SetRate(total.Rate) }),
	groupFlag{
		name: "average-rate", set: setAverageRate,
		usage: "average publish rate in `MSG/S` (default: --rate)\n. It sets the size of the streams whose max_age is at least a day",
	}.
		asTotal(func(w *workload.Workload, total streamGroup) { w.SetAverageRate(total.AverageRate) }),
	fieldFlag("get-rate", getRate, func(g *streamGroup) *float64 { return &g.GetRate },
		"rate of gets of random keys or messages (default 0)\n, in `GETS/S` over all streams"),
	fieldFlag("size", messageSize, func(g *streamGroup) *units.Size { return &g.Size },
		"message `SIZE`, such as 512 or 2KiB (default 1KiB)\n; 1K and 1kB are 1000").forEachGroup(),
	fieldFlag("streams", command.WholeNumber(1, workload.MaxCount), func(g *streamGroup) *int { return &g.Count },
		"`N` streams (default 4)"),
	fieldFlag("consumers", command.WholeNumber(0, workload.MaxCount),
		func(g *streamGroup) *int { return &g.FirstConsumers().Count }, "`N` consumers over all streams (default 43)").
		asTotal(func(w *workload.Workload, total streamGroup) { w.SetConsumerCount(total.ConsumerCount()) }),
	fieldFlag("fanout", positiveNumber, func(g *streamGroup) *float64 { return &g.FirstConsumers().Fanout },
		"`N` consumers per message (default 1)\n; without filters, that is consumers / streams"),
	fieldFlag("replicas", command.WholeNumber(1, workload.MaxReplicas), func(g *streamGroup) *int { return &g.Replicas },
		"`N` replicas, 1 to 5 (default 3)").forEachGroup(),
	fieldFlag("stored", command.StorageSize, func(g *streamGroup) *units.Size { return &g.Stored },
		"total `SIZE` of the full streams, such as 200GiB\n (default: what their limits allow)").
		asTotal(func(w *workload.Workload, total streamGroup) { w.SetStored(total.Stored) }),
	fieldFlag("keys", command.WholeNumber(1, workload.MaxKeys), func(g *streamGroup) *int { return &g.Keys },
		"`N` keys over all KV buckets\n or streams, each with one value unless --kind or --stream-config specifies "+
			"otherwise (default for kv: as many as fill --stored, or 10,000)"),
	fieldFlag("erase-rate", messageRate, func(g *streamGroup) *float64 { return &g.EraseRate },
		"rate at which messages are deleted and securely erased, in `MSG/S` over all streams. It cannot exceed --rate").asRare(),
	fieldFlag("atomic-batch", command.WholeNumber(1, workload.MaxAtomicBatch),
		func(g *streamGroup) *int { return &g.AtomicBatch }, "publish in atomic batches of `N` messages").asRare().forEachGroup(),
	fieldFlag("compression", command.OneOf(workload.CompressionNone, workload.CompressionS2),
		func(g *streamGroup) *string { return &g.Config.Compression },
		"stream compression `MODE`: none or s2").asRare().forEachGroup(),
}

func groupFlagNames() (names []string) {
	for _, flag := range groupFlags {
		names = append(names, flag.name)
	}
	return names
}

// singleGroupFlagNames returns the groupFlags that cannot change several groups, because they describe particular streams.
func singleGroupFlagNames() (names []string) {
	for _, flag := range groupFlags {
		if flag.setAll == nil {
			names = append(names, flag.name)
		}
	}
	return names
}

// setRate parses --rate. A stored size that follows from the rate changes with it, unless --stored then sets that.
func setRate(g *streamGroup, text string) error {
	rate, err := messageRate(text)
	g.SetRate(rate)
	return err
}

func setAverageRate(g *streamGroup, text string) error {
	rate, err := messageRate(text)
	g.SetAverageRate(rate)
	return err
}

// setKind parses --kind. A change of kind resets the retention, the consumer settings and the number of keys.
func setKind(g *streamGroup, text string) error {
	parseKind := command.OneOf(workload.KindStream, workload.KindWorkQueue, workload.KindInterest, workload.KindKV)
	kind, err := parseKind(text)
	if err != nil {
		return err
	}
	if kind != g.Config.Kind() {
		g.SetKind(kind)
		g.Keys = 0
	}
	if kind == workload.KindKV && g.ConsumerCount() == 0 {
		g.FirstConsumers().Config = workload.Watcher()
	}
	return nil
}

// settingsFlag returns --stream-config or --consumer-config, which take KEY=VALUE,... with the settings in
// schema. noun is "stream" or "consumer".
func settingsFlag(noun string, schema workload.Schema, example string) groupFlag {
	return groupFlag{
		name:  noun + settingsSuffix,
		usage: fmt.Sprintf("`LIST` of settings, such as %s\n. The keys are those of a %s configuration in nats-server", example, noun),
		set: func(g *streamGroup, text string) error {
			if !strings.Contains(text, "=") {
				return errors.New("expected KEY=VALUE, separated by commas; --workload-from reads files")
			}
			settings, err := workload.ParseSettings(text)
			if err != nil {
				return err
			}
			if err := command.CheckUnit(settings["max_bytes"]); err != nil && noun == "stream" {
				return fmt.Errorf("max_bytes: %w", err)
			}
			return schema.Apply(g, settings)
		},
	}
}

// settingsSuffix ends the names of the flags of settingsFlag.
const settingsSuffix = "-config"

// workloadFlags change the workload of a profile: its streams, and its server.
type workloadFlags struct {
	groupValues map[string]string       // by name, the text of each groupFlag that was given
	from        discover.WorkloadSource // --workload-from and --creds
	servers     int                     // 0 if the flag was not given
	volumes     int                     // that are tested together, or 0

	// The server's settings. A zero value means that the flag was not given.
	natsConfig string // path of a nats.conf
	version    string
	cipher     string
	sync       *workload.SyncInterval
	semaphore  int
	memoryFlags

	draft bool // the workload is printed for editing, so it may lack its rates
}

// given reports whether the named groupFlag was given.
func (f *workloadFlags) given(name string) bool { return f.groupValues[name] != "" }

// discovers reports whether --workload-from was given.
func (f *workloadFlags) discovers() bool { return f.from.Locations != nil }

// addGroupFlagsExcept adds groupFlags to cmd, except for the named ones.
func (f *workloadFlags) addGroupFlagsExcept(cmd *cobra.Command, except ...string) {
	f.groupValues = map[string]string{}
	for _, flag := range groupFlags {
		if slices.Contains(except, flag.name) {
			continue
		}
		record := func(text string) error { return f.recordGroupFlag(flag, text) }
		cmd.Flags().Var(&command.ParsedValue{Parse: record}, flag.name, flag.usage)
		if flag.rare {
			markRare(cmd, flag.name)
		}
	}
}

// recordGroupFlag keeps the text of a flag for applyGroupFlags, because the profile that it changes has not
// been loaded yet. It validates the text on an empty group. The values of a repeated settings flag
// accumulate.
func (f *workloadFlags) recordGroupFlag(flag groupFlag, text string) error {
	earlier := f.groupValues[flag.name]
	if earlier != "" && strings.HasSuffix(flag.name, settingsSuffix) {
		text = earlier + "," + text
	}
	f.groupValues[flag.name] = text
	return flag.set(&streamGroup{}, text)
}

// addVersionAndSync adds --server-version and --sync. bench shares these two, but has lists of its own for
// the cipher and the I/O semaphore.
func (f *workloadFlags) addVersionAndSync(cmd *cobra.Command) {
	command.AddFlag(cmd, &f.version, "server-version", serverVersion, "use the defaults of nats-server `VERSION` (2.10+)")
	command.AddFlag(cmd, &f.sync, "sync", syncInterval, "sync_interval `MODE`: default, always or a duration")
}

// addTo adds all workload and server flags to cmd.
func (f *workloadFlags) addTo(cmd *cobra.Command) {
	f.addGroupFlagsExcept(cmd)
	f.addVersionAndSync(cmd)
	command.AddRepeatedFlag(cmd, &f.from.Locations, "workload-from", command.NonEmpty,
		"read the workload from definitions or a cluster\n. `SOURCE` is a file, a directory or - with NACK resources or "+
			"configurations of the nats CLI; a file from /jsz, nats stream info --json or nats consumer info --json; "+
			"or nats://HOST, a nats CLI context or a monitoring port (nats-0:8222)")
	command.AddFlag(cmd, &f.servers, "servers", command.WholeNumber(1, workload.MaxServers),
		"spread the streams over a cluster of `N` servers\n. The workload is then that of the busiest server while another "+
			"is down (default: the servers that --workload-from shows, or else one server holds all streams)")
	command.AddFlag(cmd, &f.from.Creds, "creds", command.NonEmpty, "credentials `FILE` for --workload-from nats://HOST")
	command.AddFlag(cmd, &f.natsConfig, "nats-config", command.NonEmpty,
		"read the server settings from this nats.conf\n. If DIR is omitted, the store_dir in `FILE` is used")
	command.AddFlag(cmd, &f.cipher, "cipher", cipherName, "encryption `CIPHER`: none (default), chacha or aes")
	command.AddFlag(cmd, &f.semaphore, "io-semaphore", semaphoreSize,
		fmt.Sprintf("max_concurrent_io `SIZE`, %d to %d (default %d)",
			upstream.MinConcurrentIO, upstream.MaxConcurrentIO, upstream.DefaultConcurrentIO))
	f.memoryFlags.addTo(cmd)
	markRare(cmd, "creds")
}

// workloadExtras is what workloadFlags.apply finds besides the workload.
type workloadExtras struct {
	conf   config.Config // of --nats-config, or of a chart
	inputs []string      // the files of --workload-from
	notes  []string      // for the result file
	member string        // the only server that was read, or the busiest one
	// assumptions are as in discover.Derived.
	assumptions []string
	annotations []profiles.Annotation // for a draft
	// unchanged are the streams of the profile or the source before the flags have changed them, if their rates are known.
	unchanged []workload.StreamGroup
	read      reading
	// claimSize and class describe the volumes in the output of Helm or kubectl. They may be 0 and nil.
	claimSize units.Size
	class     *discover.StorageClass
}

// apply changes the workload w of a profile, and validates the result. From the lowest precedence to the
// highest, the sources are: the profile, --workload-from, --nats-config, and the other flags. forCluster is
// set if w will run on an existing cluster, which has its own server settings.
func (f *workloadFlags) apply(
	cmd *cobra.Command, w *workload.Workload, forCluster bool,
) (extras workloadExtras, err error) {
	credsAreUsed := forCluster || f.from.IsURL()
	if f.from.Creds != "" && !credsAreUsed {
		return extras, cmderr.Usagef("--creds requires --workload-from nats://HOST")
	}

	// The streams.
	var found discover.Found
	var derived discover.Derived
	if f.discovers() {
		found, derived, err = f.discover(cmd, w)
		extras.unchanged = found.Observed()
	} else {
		extras.unchanged = w.Clone().Streams
		err = f.applyGroupFlags(cmd, w)
	}
	if err != nil {
		return extras, err
	}
	if err := f.applyCluster(w, found, forCluster); err != nil {
		return extras, err
	}
	extras.inputs = found.Files
	extras.member = cmp.Or(found.Member, w.BusiestServer())
	extras.assumptions = slices.Concat(derived.Assumptions, f.divisionAssumptions(*w))
	extras.claimSize = found.Deployment.ClaimSize
	extras.class = found.Class
	extras.annotations = derived.Annotations
	if forCluster { // the limits and settings of the source are not those of the cluster
		found.Server = discover.Server{}
		w.Accounts = nil
	}
	var conf *config.Config
	var configNotes []string
	if f.natsConfig == "" && !forCluster {
		conf, configNotes = chartConfig(found.Configs)
	}
	hasConfig := f.natsConfig != "" || conf != nil
	if f.discovers() {
		notes := slices.Concat(derived.Notes, configNotes)
		if !forCluster {
			notes = append(notes, f.serverNotes(found.Server, hasConfig)...)
			extras.read = f.readingOf(found)
		}
		command.PrintLines(cmd, "", notes)
		extras.notes = []string{"workload discovered from " + strings.Join(notes, "; ")}
		if read := extras.read.String(); read != "" {
			command.PrintLines(cmd, "", []string{"read " + read})
		}
	}

	// The server.
	conf, err = f.readConfig(cmd, conf, &extras)
	if err != nil {
		return extras, err
	}
	if err := f.applyServer(&w.Server, found.Server, conf); err != nil {
		return extras, err
	}
	w.Normalize()
	extras.assumptions = append(extras.assumptions, applyAccounts(w, extras.conf.Accounts)...)
	w.Accounts = slices.DeleteFunc(w.Accounts, func(a workload.Account) bool { return a.MaxFile == 0 })
	if len(w.Accounts) == 0 {
		w.Accounts = nil
	}

	if f.discovers() {
		if err := f.checkComplete(cmd, derived, found, hasConfig || forCluster); err != nil {
			return extras, err
		}
	}
	if err := f.checkConsistent(w); err != nil {
		return extras, err
	}
	unused, err := f.assumeUnused(w, found.Allowances)
	extras.assumptions = append(extras.assumptions, unused...)
	return extras, cmderr.AsUsage(err)
}

// applyCluster sets the size of the cluster of w, and whether its streams are only a part of that cluster's. It runs
// before the server's settings change. forCluster is as in apply.
func (f *workloadFlags) applyCluster(w *workload.Workload, found discover.Found, forCluster bool) error {
	hasLayout := w.LayoutServers() != nil
	switch {
	case f.discovers():
		w.Partial = found.Partial
	case w.Server.MaxFileStoreReported && !hasLayout: // the streams were read from one running server
		w.Partial = true
	}
	if !forCluster {
		for _, g := range w.Streams {
			if f.volumes > 0 && g.Replicas > f.volumes {
				return cmderr.Usagef("streams with %d replicas need %[1]d servers: give a volume for each of them, or only one volume", g.Replicas)
			}
		}
		known := cmp.Or(f.servers, found.ClusterSize, w.Servers)
		w.Servers = cmp.Or(f.volumes, known) // the streams spread over the servers that are tested
		if w.Partial {                       // those of the other servers are unknown, so they cannot
			w.Servers = max(w.Servers, known)
		}
		return nil
	}
	if f.servers > 0 || w.Servers > 0 && !hasLayout {
		return cmderr.Usagef("a running cluster places the streams itself: remove --servers, or servers from the profile")
	}
	w.Servers = 0
	for i := range w.Streams {
		w.Streams[i].Layout = nil
	}
	return nil
}

// divisionAssumptions returns what the groupFlags assume when they change the streams of w. A source has its own on the rate.
func (f *workloadFlags) divisionAssumptions(w workload.Workload) (assumptions []string) {
	add := func(applies bool, text string) {
		if applies && len(w.Streams) > 1 {
			assumptions = append(assumptions, text)
		}
	}
	add(f.given("rate") && !f.discovers(), "that the rate is divided among the groups as in the profile")
	add(f.given("consumers"), "that the consumers are divided among the streams like those that are listed, or else evenly")
	add(f.given("stored"), "that the stored size is divided among the streams like their limits, or else like their traffic")
	return assumptions
}

// assumeUnused returns the assumptions about the limits and permissions of w: those that were found for each group,
// as the settings flags change them. It returns an error if the load exceeds one of those limits.
func (f *workloadFlags) assumeUnused(w *workload.Workload, found []workload.Allowances) ([]string, error) {
	allowances := make([]workload.Allowances, len(w.Streams))
	copy(allowances, found)
	for _, flag := range []string{"stream-config", "consumer-config"} {
		settings, err := workload.ParseSettings(f.groupValues[flag])
		for i := range allowances {
			err = cmp.Or(err, allowances[i].Apply(settings))
		}
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", flag, err)
		}
	}
	if f.given("size") { // any other size may be only an assumption
		for i, g := range w.Streams {
			if err := allowances[i].CheckSize(g); err != nil {
				return nil, fmt.Errorf("--size: %w", err)
			}
		}
	}
	return w.AssumeUnused(allowances)
}

// checkConsistent returns a usage error if the settings of w contradict each other. Each flag has already been
// validated on its own.
func (f *workloadFlags) checkConsistent(w *workload.Workload) error {
	if f.given("average-rate") && !slices.ContainsFunc(w.Streams, func(g streamGroup) bool { return g.AverageRate > 0 }) {
		return cmderr.Usagef("--average-rate needs a max_age of at least a day, because a peak can fill a shorter one: use --stored")
	}
	problems := w.Validate()
	mustBeValid := w.Rate() > 0 || !f.draft // a draft without a rate is not yet a valid workload
	if len(problems) > 0 && mustBeValid {
		return cmderr.Usagef("%s", problems[0].Reason)
	}
	return nil
}

// applyGroupFlags applies the groupFlags that were given to the streams of w.
func (f *workloadFlags) applyGroupFlags(cmd *cobra.Command, w *workload.Workload) error {
	const advice = "and the workload has several: edit the profile, which storebench profiles show writes"
	if len(w.Streams) > 1 {
		for _, flag := range groupFlags {
			if text := f.groupValues[flag.name]; text != "" && flag.setAll != nil {
				if err := flag.setAll(w, text); err != nil {
					return cmderr.Usagef("--%s: %w", flag.name, err)
				}
			}
		}
		return command.FailIfGiven(cmd, "describes a single group of streams, "+advice, singleGroupFlagNames()...)
	}
	g := &w.Streams[0]
	if len(g.Consumers) > 1 {
		err := command.FailIfGiven(cmd, "describes a single group of consumers, "+advice,
			"kind", "consumers", "fanout", "consumer-config")
		if err != nil {
			return err
		}
	}
	for _, flag := range groupFlags {
		if text := f.groupValues[flag.name]; text != "" {
			if err := flag.set(g, text); err != nil {
				return cmderr.Usagef("--%s: %w", flag.name, err)
			}
		}
	}
	// --keys alone makes a plain stream keep one value per key, like a KV bucket.
	keysGiven := f.given("keys")
	historyGiven := f.given("kind") ||
		strings.Contains(f.groupValues["stream-config"], "max_msgs_per_subject")
	if keysGiven && !historyGiven && g.Config.Kind() == workload.KindStream {
		g.Config.MaxMsgsPerSubject = 1
	}
	if g.ConsumerCount() == 0 {
		return command.FailIfGiven(cmd, "needs consumers, and there are none", "fanout", "consumer-config")
	}
	return nil
}

// applyServer changes the server settings s: first by what --workload-from found, then by nats.conf, which
// may be nil, and then by the flags.
func (f *workloadFlags) applyServer(s *workload.Server, found discover.Server, conf *config.Config) error {
	// The version comes first, because it determines what nats.conf may contain.
	if f.version != "" {
		s.Version = f.version
		s.Semaphore = 0 // selects the default of that version, in place of the profile's size
	} else if found.Version != "" {
		s.Version = found.Version
		s.Semaphore = found.IOSemaphore
	}
	if found.Sync != nil {
		s.SyncInterval = *found.Sync
	}
	s.UniqueTag = cmp.Or(found.UniqueTag, s.UniqueTag)
	s.MaxHAAssets = cmp.Or(found.MaxHAAssets, s.MaxHAAssets)
	if conf == nil && found.MaxFileStore > 0 { // a file without max_file_store selects the default
		s.MaxFileStore = found.MaxFileStore
		s.MaxFileStoreReported = true
	}
	if conf != nil {
		if err := f.applyConfig(s, conf); err != nil {
			return err
		}
	}
	if f.sync != nil {
		s.SyncInterval = *f.sync
	}
	s.Cipher = cmp.Or(f.cipher, s.Cipher)
	s.Semaphore = cmp.Or(f.semaphore, s.Semaphore)
	s.Memory = cmp.Or(f.memory, found.Memory, s.Memory)
	s.GoMemLimit = cmp.Or(f.goMemLimit, found.GoMemLimit, s.GoMemLimit)
	return nil
}

// applyConfig changes the server settings s by those of a nats.conf. The cipher and the sync interval are
// replaced even if the file omits them, because the server then uses its defaults.
func (f *workloadFlags) applyConfig(s *workload.Server, conf *config.Config) error {
	setsSemaphore := conf.MaxConcurrentIO > 0 && f.semaphore == 0
	if setsSemaphore && s.Version != "" && !natsfs.HasMaxConcurrentIO(s.Version) {
		return cmderr.Usagef("%s sets max_concurrent_io, which nats-server %s does not support: specify the version that "+
			"uses this file (2.12.14, 2.14.4, 2.15 or newer), or omit the file", cmp.Or(f.natsConfig, "the chart's nats.conf"), s.Version)
	}
	s.Cipher = string(conf.Cipher)
	s.UniqueTag = cmp.Or(conf.UniqueTag, s.UniqueTag)
	s.MaxHAAssets = cmp.Or(conf.MaxHAAssets, s.MaxHAAssets)
	s.Semaphore = cmp.Or(conf.MaxConcurrentIO, s.Semaphore)
	if conf.MaxFileStore > 0 {
		s.MaxFileStore = units.Size(conf.MaxFileStore)
		s.MaxFileStoreReported = false
	}
	s.SyncInterval = workload.SyncInterval(conf.SyncInterval)
	if conf.SyncAlways {
		s.SyncInterval = workload.SyncAlways
	}
	return nil
}

var readConfigTask = worker.Define("read-config", sendServerConfig)

// sendServerConfig is the worker side of readServerConfig.
func sendServerConfig(ctx context.Context, name string, out worker.Out[config.Config]) error {
	worker.ExitOnCancel(ctx)
	conf, err := config.ReadPipe(name)
	out.Send(conf) // its notes are printed even after an error
	return cmderr.AsUsage(err)
}

// readServerConfig parses a nats-server configuration file. A worker reads the file, unless it is a
// descriptor inherited from the shell, such as /dev/stdin.
func readServerConfig(ctx context.Context, name string) (config.Config, error) {
	if _, inherited := worker.Descriptor(name); inherited {
		read := make(chan config.Config, 1)
		err := cmderr.Interruptible(ctx, func() error {
			conf, err := config.ReadPipe(name)
			read <- conf
			return cmderr.AsUsage(err)
		})
		if errors.Is(err, cmderr.ErrInterrupted) {
			return config.Config{}, err
		}
		return <-read, err
	}
	conf, err := readConfigTask.Call(ctx, name, name, worker.Timeouts{Idle: worker.IdleTimeout})
	return conf, worker.CommandError(ctx, err)
}

// readConfig returns the parsed file of --nats-config, or else fromChart, which may be nil. It prints the warnings of
// that configuration, and adds it and its notes to extras.
func (f *workloadFlags) readConfig(
	cmd *cobra.Command, fromChart *config.Config, extras *workloadExtras,
) (*config.Config, error) {
	var conf config.Config
	var err error
	switch {
	case f.natsConfig != "":
		conf, err = readServerConfig(cmd.Context(), f.natsConfig)
	case fromChart != nil:
		conf = *fromChart
	default:
		return nil, nil
	}
	command.PrintLines(cmd, "warning: ", conf.Notes)
	if err != nil {
		return nil, err
	}
	hasBothFlags := f.sync != nil && f.cipher != ""
	if conf.UnreadInclude != "" && !hasBothFlags {
		return nil, cmderr.Usagef("%s; it could replace the jetstream block: use --nats-config with a file whose includes "+
			"can be read, or give both --sync and --cipher", conf.UnreadInclude)
	}
	extras.conf = conf
	extras.notes = append(extras.notes, conf.Notes...)
	if f.cipher == "" { // the assumptions are about the cipher, so --cipher makes them irrelevant
		extras.notes = append(extras.notes, conf.Assumed...)
	}
	return &conf, nil
}
