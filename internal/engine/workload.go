package engine

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/cmderr"
	"storebench/internal/nats/jsload"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results/measure"
)

// workloadFlag is a command-line flag that sets a field of the workload.
type workloadFlag struct {
	name  string
	field any // a pointer; nil for the flags that applySettings reads
}

// workloadFlags returns the workload flags, bound to the fields of w.
func workloadFlags(w *profiles.Workload) []workloadFlag {
	return []workloadFlag{
		{"rate", &w.Rate}, {"size", &w.MessageSize}, {"streams", &w.Streams}, {"consumers", &w.Consumers}, {"fanout", &w.Fanout},
		{"kind", nil}, {"keys", &w.Keys}, {"stream-config", nil}, {"consumer-config", nil}, {"erase-rate", &w.EraseRate}, {"atomic-batch", &w.AtomicBatch},
		{"stored", &w.Stored}, {"replicas", &w.Replicas},
	}
}

// WorkloadFlags formats values, keyed by flag name, as a command line such as "--rate 5000 --size 2KiB".
func WorkloadFlags(values map[string]string) string {
	var words []string
	for _, f := range workloadFlags(&profiles.Workload{}) {
		if value, ok := values[f.name]; ok {
			words = append(words, "--"+f.name, value)
		}
	}
	return strings.Join(words, " ")
}

// ApplyWorkload sets fields of w by flag name, such as rate to 5000 and size to 2KiB. It returns
// a usage error for values that contradict each other.
func ApplyWorkload(w *profiles.Workload, values map[string]string) (err error) {
	if err := applySettings(w, values); err != nil {
		return err
	}
	for _, f := range workloadFlags(w) {
		value, ok := values[f.name]
		if !ok || f.field == nil {
			continue
		}
		if size, isSize := f.field.(*measure.Size); isSize {
			err = size.UnmarshalText([]byte(value))
		} else {
			_, err = fmt.Sscan(value, f.field)
		}
		if err != nil {
			return cmderr.Usagef("--%s: %w", f.name, err)
		}
	}
	if err := w.CheckCombination(); err != nil {
		return cmderr.AsUsage(err)
	}
	switch {
	case values["stored"] != "" && w.Stored < w.MessageSize:
		return cmderr.Usagef("--stored %v: expected at least the message size, %v", w.Stored.Human(), w.MessageSize.Human())
	case values["fanout"] != "" && w.Fanout > float64(w.Consumers):
		return cmderr.Usagef("--fanout %v: expected at most the number of consumers, %d", w.Fanout, w.Consumers)
	}
	return nil
}

// applySettings applies --kind, and then the KEY=VALUE lists of --stream-config and --consumer-config.
func applySettings(w *profiles.Workload, values map[string]string) error {
	kind, hasKind := values["kind"]
	if hasKind {
		if err := w.SetKind(kind); err != nil {
			return cmderr.Usagef("--kind: %w", err)
		}
	}
	apply := func(flag string, schema profiles.Schema) (profiles.Settings, error) {
		settings, err := profiles.ParseSettings(values[flag])
		if err == nil {
			err = schema.Apply(w, settings)
		}
		if err != nil {
			return nil, cmderr.Usagef("--%s: %w", flag, err)
		}
		return settings, nil
	}
	stream, err := apply("stream-config", profiles.StreamSchema)
	if err != nil {
		return err
	}
	kindUnspecified := !hasKind && stream["max_msgs_per_subject"] == "" && w.Stream.Kind() == profiles.KindStream
	if values["keys"] != "" && kindUnspecified {
		w.Stream.MaxMsgsPerSubject = 1
	}
	_, err = apply("consumer-config", profiles.ConsumerSchema)
	return err
}

// Clients returns w as JetStream clients create it on real servers, without names.
func Clients(w profiles.Workload) jsload.Workload {
	l := probeLoad(w)
	return jsload.Workload{
		Streams: l.Streams, Consumers: l.Consumers, Fanout: l.Fanout, Keys: l.Keys, Rate: l.Rate, EraseRate: l.EraseRate, AtomicBatch: l.AtomicBatch,
		Stream: jetstream.StreamConfig{
			Replicas: l.Replicas, MaxBytes: int64(l.MaxBytes), MaxMsgs: int64(l.MaxMsgs), MaxAge: l.MaxAge, MaxMsgsPerSubject: int64(l.MaxMsgsPerSubject),
		},
		Consumer: jetstream.ConsumerConfig{MemoryStorage: l.MemoryConsumers, Replicas: l.ConsumerReplicas},
	}.With(l.Retention, l.AckPolicy, l.Compression, l.PersistMode)
}

// probeLoad returns w with its defaults filled in.
func probeLoad(w profiles.Workload) probes.Load {
	return probes.Load{
		Rate: max(0.1, w.Rate), MessageSize: w.MessageSize, EraseRate: w.EraseRate, AtomicBatch: w.AtomicBatch,
		Streams: w.Streams, Consumers: w.Consumers, Fanout: w.EffectiveFanout(), Keys: w.EffectiveKeys(),
		Replicas: cmp.Or(w.Replicas, profiles.DefaultReplicas), Groups: w.RaftGroups(), Stored: w.Stored,

		Sync: w.Sync, SyncInterval: max(time.Millisecond, w.SyncPeriod()), FsyncPerMessage: w.FsyncPerMessage,
		Cipher: w.Cipher, Compression: w.Compression, Semaphore: w.Semaphore,

		Retention:   cmp.Or(w.Stream.Retention, profiles.RetentionLimits),
		PersistMode: cmp.Or(w.Stream.PersistMode, profiles.PersistDefault),
		MaxBytes:    w.Stream.MaxBytes, MaxMsgs: w.Stream.MaxMsgs, MaxAge: time.Duration(w.Stream.MaxAge),
		MaxMsgsPerSubject: w.Stream.MaxMsgsPerSubject,

		AckPolicy:       cmp.Or(w.Consumer.AckPolicy, profiles.AckExplicit),
		MemoryConsumers: w.Consumer.MemStorage, ConsumerReplicas: w.Consumer.Replicas,
	}
}
