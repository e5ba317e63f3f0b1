package cli

import (
	"math"
	"strings"

	"github.com/spf13/cobra"

	"storebench/profiles"
	"storebench/results/render"
)

// workloadFlag is a flag that sets a field of the workload.
type workloadFlag struct {
	name, usage string
	normalize   normalizer
}

var workloadFlags = []workloadFlag{
	{"rate", "total publish rate of all streams in `MSG/S`, such as 5k", messageRate},
	{"size", "message `SIZE`, such as 512 or 2KiB (1K = 1kB = 1000)", messageSize},
	{"streams", "`N` streams", count(1, math.MaxInt32)},
	{"consumers", "`N` consumers in total", count(0, math.MaxInt32)},
	{"fanout", "`N` consumers that receive each message, on average (default 1)", positiveNumber},
	{
		"kind", "`KIND` of the streams: stream, workqueue, interest or kv; the consumers of kv are watchers, which write nothing",
		oneOf(profiles.KindStream, profiles.KindWorkQueue, profiles.KindInterest, profiles.KindKV),
	},
	{"keys", "`N` keys in total, each with one value unless --kind or --stream-config specifies otherwise (default for kv: 10,000)", count(1, math.MaxInt32)},
	{
		"stream-config", "nats-server's stream `SETTINGS`, such as max_age=1h,persist_mode=async, or a file from nats stream info --json",
		settingsOrFile(profiles.StreamSchema),
	},
	{
		"consumer-config", "nats-server's consumer `SETTINGS`, such as ack_policy=all,mem_storage=true, or a file from nats consumer info --json",
		settingsOrFile(profiles.ConsumerSchema),
	},
	{"erase-rate", "total rate of deletes that erase a message in `MSG/S`, at most --rate", messageRate},
	{"atomic-batch", "publish in atomic batches of `N` messages", count(1, profiles.MaxAtomicBatch)},
	{"replicas", "`N` replicas per stream and consumer, 1 to 5", count(1, 5)},
	{"stored", "total `SIZE` of all streams, such as 200GB", byteSize},
}

// maxConcurrency is the upper bound of the probes' concurrency parameter.
const maxConcurrency = 1024

// addSharedFlags adds the flags of check, bench and plan, and their grouped help. The value
// that f.maxDuration has at the time of the call is the default.
func (f *checkFlags) addSharedFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.profile, "profile", profiles.Default, "`NAME` of the profile with the base workload, steps and thresholds: "+strings.Join(profiles.Names(), ", ")+", or a YAML file")
	f.addWorkloadFlags(cmd)
	f.addServerFlags(cmd)

	flags.StringSliceVar(&f.probeGlobs, "probe", nil, "run only this `LIST` of probes, steps, globs or nats-server functions, such as fsync,lastChecksum; a pass is then INCOMPLETE")
	flags.StringSliceVar(&f.skip, "skip", nil, "skip this `LIST` of probes, steps or globs; a pass is then INCOMPLETE")
	flags.StringVar(&f.concurrency, "concurrency", "", "`LIST` of concurrency levels, such as 8 or 4,16,64")
	normalizeFlag(cmd, "concurrency", listOf(count(1, maxConcurrency), "1,8,64"))
	flags.DurationVar(&f.maxDuration, "duration", f.maxDuration, "maximum run `TIME`, such as 90 (seconds) or 5m")
	flags.StringArrayVar(&f.set, "set", nil, "set a probe parameter, `PROBE.NAME=VALUE`[,VALUE]; see storebench probes show (repeatable)")
	f.addRunFlags(cmd)

	f.out.addVerdictFlags(cmd, &f.thresholds)
	f.baseline.addTo(cmd)
	f.out.addTo(cmd, render.Names())
	f.out.addVerbosityFlags(cmd)

	addHelpAll(cmd)
	markRare(cmd, "keys", "consumer-config", "erase-rate", "atomic-batch", "creds", "compression", "nats-server", "skip", "set", "memory-dir", "min-free", "label", "fail-on-regression")
}

// addWorkloadFlags adds the flags that change the profile's workload.
func (f *checkFlags) addWorkloadFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	f.workload = map[string]string{}
	for _, flag := range workloadFlags {
		flags.Func(flag.name, flag.usage, func(text string) error {
			f.workload[flag.name] = text
			return nil
		})
		normalizeFlag(cmd, flag.name, flag.normalize)
	}
	flags.StringVar(&f.from.Location, "workload-from", "", "read the workload from a running cluster; `SOURCE` is a monitoring port (nats-0:8222), a nats CLI context or nats://HOST; other flags override it")
	flags.StringVar(&f.from.Creds, "creds", "", "credentials `FILE` for --workload-from nats://HOST")
}

// addServerFlags adds the flags that describe the configuration of nats-server.
func (f *checkFlags) addServerFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.natsConfig, "nats-config", "", "read the server settings from this nats.conf `FILE`; its store_dir is the default DIR")
	flags.StringVar(&f.serverVersion, "server-version", "", "use the defaults of nats-server `VERSION` (2.10+)")
	normalizeFlag(cmd, "server-version", serverVersion)
	flags.StringVar(&f.sync, "sync", "", "sync_interval `MODE`: default (2m), always, or a duration")
	normalizeFlag(cmd, "sync", syncMode)
	flags.StringVar(&f.cipher, "cipher", "", "`CIPHER` for encryption at rest: none, chacha or aes")
	normalizeFlag(cmd, "cipher", cipherName)
	flags.StringVar(&f.compression, "compression", "", "stream compression `MODE`: none or s2")
	normalizeFlag(cmd, "compression", oneOf("none", "s2"))
	flags.StringVar(&f.semaphores, "io-semaphore", "", "`LIST` of I/O semaphore sizes (max_concurrent_io), 4 to 8192, such as 4,16,4096 (default: 4096, or that of the profile or server)")
	normalizeFlag(cmd, "io-semaphore", listOf(semaphoreSize, "4,16,4096"))
}
