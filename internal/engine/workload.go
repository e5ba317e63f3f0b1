package engine

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"storebench/internal/cmderr"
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
		{"publishers", &w.Publishers}, {"stored", &w.Stored}, {"replicas", &w.Replicas}, {"raft-groups", &w.Groups},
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
	case values["raft-groups"] != "" && w.Replicated() && w.Groups < w.Streams:
		return cmderr.Usagef("--raft-groups %d: expected at least %d, one per replicated stream", w.Groups, w.Streams)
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

// The largest load that a workload gives a probe of a single operation, so that a round fits into
// seconds and a few CPUs. --set overrides these limits.
const (
	maxProbeRate      = 50_000 // msg/s
	maxProbeStreams   = 16
	maxProbeConsumers = 200
	maxProbeGroups    = 8_000
)

// probeWorkload returns the part of w that a probe is given.
func probeWorkload(w profiles.Workload, probe probes.Probe) profiles.Workload {
	w.Groups = w.RaftGroups()
	if !probe.Info().RunsWorkload {
		w.Rate, w.Groups = min(w.Rate, maxProbeRate), min(w.Groups, maxProbeGroups)
		w.Streams, w.Consumers = min(w.Streams, maxProbeStreams), min(w.Consumers, maxProbeConsumers)
	}
	return w
}

// publishersParameter names the probe parameter for the number of concurrent writers, which are
// publishers in a probe with streams.
const publishersParameter = "concurrency"

// workloadParameters returns the parameters that a workload gives a probe. Some may not be the probe's.
func workloadParameters(w profiles.Workload, probe probes.Probe) map[string]string {
	w = probeWorkload(w, probe)
	number := func(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }
	set := map[string]string{
		"rate":              number(max(0.1, w.Rate)),
		"message-size":      w.MessageSize.String(),
		"streams":           strconv.Itoa(w.Streams),
		"consumers":         strconv.Itoa(w.Consumers),
		"fanout":            number(w.EffectiveFanout()),
		"keys":              strconv.Itoa(w.EffectiveKeys()),
		"erase-rate":        number(w.EraseRate),
		"atomic-batch":      strconv.Itoa(w.AtomicBatch),
		"replicas":          strconv.Itoa(cmp.Or(w.Replicas, profiles.DefaultReplicas)),
		"groups":            strconv.Itoa(w.Groups),
		"store-size":        w.Stored.String(),
		"sync":              w.Sync,
		"sync-interval":     max(time.Millisecond, w.SyncPeriod()).String(),
		"fsync-per-message": "no",
		"cipher":            w.Cipher,
		"compression":       w.Compression,

		"stream-retention":            cmp.Or(w.Stream.Retention, profiles.RetentionLimits),
		"stream-max-msgs-per-subject": strconv.Itoa(w.Stream.MaxMsgsPerSubject),
		"stream-max-bytes":            w.Stream.MaxBytes.String(),
		"stream-max-msgs":             strconv.Itoa(w.Stream.MaxMsgs),
		"stream-max-age":              w.Stream.MaxAge.String(),
		"stream-persist-mode":         cmp.Or(w.Stream.PersistMode, profiles.PersistDefault),

		"consumer-ack-policy": cmp.Or(w.Consumer.AckPolicy, profiles.AckExplicit),
		"consumer-storage":    "file",
		"consumer-replicas":   strconv.Itoa(w.Consumer.Replicas),
	}
	if w.FsyncPerMessage {
		set["fsync-per-message"] = "yes"
	}
	if w.Consumer.MemStorage {
		set["consumer-storage"] = "memory"
	}
	if w.Semaphore > 0 {
		set[semaphoreParameter] = strconv.Itoa(w.Semaphore)
	}
	if _, hasStreams := probes.Value(probe, "streams"); hasStreams && w.Publishers > 0 {
		set[publishersParameter], set["publishers"] = strconv.Itoa(w.Publishers), strconv.Itoa(w.Publishers)
	}
	return set
}
