package engine

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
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

// The largest load that a workload gives a probe, so that a round fits into seconds and a few
// CPUs. The demand covers the whole workload, and --set overrides these limits.
const (
	maxProbeRate, maxClusterRate       = 50_000, 5_000 // msg/s
	maxProbeStreams, maxClusterStreams = 16, 8
	maxSyncedStreams                   = 64  // with sync always, where more streams share more journal commits
	maxRestartStreams                  = 128 // without encryption; enough that the fixed cost of a start hardly counts
	maxProbeConsumers                  = 200
	maxStormGroups                     = 8_000
)

// probeWorkload returns the part of w that a probe runs. If the probe's duration is proportional
// to that part, scale is the factor to the whole; otherwise it is 1.
func probeWorkload(w profiles.Workload, probe probes.Probe) (part profiles.Workload, scale float64) {
	part, part.Groups = w, min(w.RaftGroups(), maxStormGroups)
	switch probe.(type) {
	case *probes.TermVote:
		return part, float64(w.RaftGroups()) / float64(part.Groups)
	case *probes.Recovery: // keeps the ratio of streams to consumers
		streams := float64(maxRestartStreams)
		if isEncrypted(w) {
			streams = maxProbeStreams
		}
		shrink := max(1, float64(w.Streams)/streams, float64(w.Consumers)/maxProbeConsumers)
		part.Streams, part.Consumers = int(math.Ceil(float64(w.Streams)/shrink)), int(float64(w.Consumers)/shrink)
		return part, float64(w.Streams+w.Consumers) / float64(part.Streams+part.Consumers)
	}
	rate, streams := float64(maxProbeRate), maxProbeStreams
	if probe.Info().Raft {
		rate, streams = maxClusterRate, maxClusterStreams
	} else if w.SyncAlways() {
		streams = maxSyncedStreams
	}
	part.Rate, part.Streams, part.Consumers = min(w.Rate, rate), min(w.Streams, streams), min(w.Consumers, maxProbeConsumers)
	return part, 1
}

func isEncrypted(w profiles.Workload) bool { return w.Cipher != "" && w.Cipher != "none" }

// restartStreamSize returns the bytes per stream for a restart, which reads the last block of each
// encrypted stream. Profiles encrypt these streams to test reads, so without encryption in the
// workload, the total is capped at that of maxProbeStreams full blocks.
func restartStreamSize(w profiles.Workload) measure.Size {
	total := measure.Size(maxProbeStreams * probes.FullBlock)
	if isEncrypted(w) {
		total = cmp.Or(w.Stored, math.MaxInt64)
	}
	return min(probes.FullBlock, max(4<<10, total/measure.Size(w.Streams)))
}

// publishersParameter names the probe parameter for the number of concurrent writers, which are
// publishers in a probe with streams.
const publishersParameter = "concurrency"

// workloadParameters returns the parameters that a workload gives a probe. Some may not be the probe's.
func workloadParameters(whole profiles.Workload, probe probes.Probe) map[string]string {
	w, _ := probeWorkload(whole, probe)
	number := func(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }
	set := map[string]string{
		"rate":              number(max(0.1, w.Rate)),
		"message-size":      w.MessageSize.String(),
		"streams":           strconv.Itoa(w.Streams),
		"consumers":         strconv.Itoa(w.Consumers),
		"fanout":            number(w.EffectiveFanout()),
		"keys":              strconv.Itoa(w.EffectiveKeys()),
		"erase-rate":        number(min(w.Rate, whole.EraseRate*(w.Rate/whole.Rate))), // the same share of the messages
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
	if _, restarts := probe.(*probes.Recovery); restarts {
		set["stored"] = restartStreamSize(whole).String()
	}
	if w.Semaphore > 0 {
		set[semaphoreParameter] = strconv.Itoa(w.Semaphore)
	}
	if _, hasStreams := probes.Value(probe, "streams"); hasStreams && w.Publishers > 0 {
		set[publishersParameter], set["publishers"] = strconv.Itoa(w.Publishers), strconv.Itoa(w.Publishers)
	}
	return set
}

// stepScale returns the factor from the duration that s measures to that of the whole workload,
// or 0 if s runs the whole workload or the user chose its size.
func stepScale(w profiles.Workload, s *runner.Step) float64 {
	_, scale := probeWorkload(w, s.Instance)
	if scale <= 1 || s.Labels["groups"]+s.Labels["streams"]+s.Labels["consumers"] != "" || s.Parameters["mode"] == "write" || s.Parameters["scope"] == "stores" {
		return 0
	}
	return scale
}

// workloadNotes names the parts of the workload that the model or the steps do not cover.
func (p *plan) workloadNotes(w profiles.Workload) []string {
	notes, largest := w.Assumptions(), map[string]float64{}
	for _, s := range p.steps {
		for name, value := range s.Parameters {
			if x, err := strconv.ParseFloat(value, 64); err == nil {
				largest[name] = max(largest[name], x)
			}
		}
	}
	var capped []string
	whole := map[string]float64{"rate": w.Rate, "streams": float64(w.Streams), "consumers": float64(w.Consumers), "groups": float64(w.RaftGroups())}
	for _, name := range slices.Sorted(maps.Keys(whole)) {
		if used := largest[name]; used > 0 && used < whole[name] {
			capped = append(capped, measure.Number(used)+" "+cmp.Or(map[string]string{"rate": "msg/s", "groups": "Raft groups"}[name], name))
		}
	}
	if runner.UsesCluster(p.steps) && w.Rate > maxClusterRate {
		capped = append(capped, measure.Comma(maxClusterRate)+" msg/s in the cluster")
	}
	if runner.UsesCluster(p.steps) && w.Streams > maxClusterStreams {
		capped = append(capped, measure.Comma(maxClusterStreams)+" streams in the cluster")
	}
	if capped != nil {
		notes = append(notes, "probes ran with at most "+strings.Join(capped, ", ")+"; the headroom is for the whole workload")
	}
	if isEncrypted(w) && w.Stored == 0 && w.Streams > maxProbeStreams {
		notes = append(notes, "the restart time assumes a full 4 MiB block in every encrypted stream; use --stored if they are smaller")
	}
	crashes := func(s *runner.Step) bool { return s.Parameters["state"] == "killed" }
	if w.Stored > 0 && !slices.ContainsFunc(p.steps, crashes) {
		notes = append(notes, "no step in this run measures crash recovery, so --stored is only checked against free space")
	}
	return notes
}
