package workload

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/nats/monitor"
	"storebench/profiles"
	"storebench/results/measure"
)

// readConfig sets the stream's settings from its configuration.
func (s *Stream) readConfig(config monitor.StreamConfig) {
	var w profiles.Workload
	data, err := json.Marshal(config)
	var settings profiles.Settings
	if err == nil {
		settings, err = profiles.StreamSchema.ParseJSON(data)
	}
	if err == nil {
		err = profiles.StreamSchema.Apply(&w, settings)
	}
	s.Config, s.NotCovered, s.UnknownConfig = w.Stream, profiles.StreamSchema.NotCovered(settings), err != nil
}

// consumerConfig returns the settings of c. Those that the server does not report are the defaults.
func consumerConfig(c monitor.Consumer) profiles.ConsumerConfig {
	config := profiles.ConsumerConfig{MemStorage: c.Config.MemStorage}
	if policy := c.Config.AckPolicy; policy == profiles.AckAll || policy == profiles.AckNone {
		config.AckPolicy = policy
	}
	if c.Config.Replicas == 1 {
		config.Replicas = 1
	}
	return config
}

// kindName names the settings that decide how a stream writes, such as "workqueue" or "async stream".
func (s Stream) kindName() string {
	if s.Config.PersistMode == profiles.PersistAsync {
		return "async " + s.Config.Kind()
	}
	return s.Config.Kind()
}

// traffic returns the msg/s of a stream, from the same source as load.
func (f Found) traffic(s Stream) float64 {
	if f.active() {
		return s.CurrentRate
	}
	return s.meanRate(f.At)
}

// mainStreams returns the streams of the kind with the most traffic, or else of the most common
// kind, busiest first. Their settings stand for those of all streams.
func (f Found) mainStreams() []Stream {
	replicated := f.replicas(f.At) > 1
	streams, rates := map[string][]Stream{}, map[string]float64{}
	for _, s := range f.Streams {
		if replicated && s.Config.PersistMode == profiles.PersistAsync { // nats-server rejects the combination
			continue
		}
		streams[s.kindName()] = append(streams[s.kindName()], s)
		rates[s.kindName()] += f.traffic(s)
	}
	if len(streams) == 0 {
		return []Stream{{}}
	}
	kind := slices.MaxFunc(slices.Sorted(maps.Keys(streams)), func(a, b string) int {
		return cmp.Or(cmp.Compare(rates[a], rates[b]), cmp.Compare(len(streams[a]), len(streams[b])))
	})
	return slices.SortedFunc(slices.Values(streams[kind]), func(a, b Stream) int {
		return cmp.Or(cmp.Compare(f.traffic(b), f.traffic(a)), cmp.Compare(a.Name, b.Name))
	})
}

// mainConsumerConfig returns the most common settings among the counted consumers of the main streams.
func (f Found) mainConsumerConfig(main []Stream) profiles.ConsumerConfig {
	durable, watchers := f.consumers()
	inMemory := durable == 0 && watchers > 0
	removesOnAck := main[0].Config.RemovesOnAck()
	best := profiles.ConsumerConfig{MemStorage: inMemory}
	watchersExpected := inMemory || durable == 0 && main[0].Config.Kind() == profiles.KindKV
	if watchersExpected && !removesOnAck {
		best = profiles.Watcher()
	}
	counts := map[profiles.ConsumerConfig]int{}
	for _, s := range main {
		for _, c := range s.Consumers {
			if removesOnAck { // consumers have the replicas of their stream
				c.Replicas = 0
			}
			if c.MemStorage == inMemory {
				counts[c]++
			}
			if counts[c] > counts[best] {
				best = c
			}
		}
	}
	return best
}

// configSettings returns the flags for the stream and consumer settings that differ from the defaults.
func (f Found) configSettings() (all []Setting) {
	main := f.mainStreams()
	kind := main[0].Config.Kind()
	var base profiles.Workload
	_ = base.SetKind(kind) // Kind returns valid names
	if kind != profiles.KindStream {
		all = append(all, Setting{"kind", kind})
	}
	keys := 0
	for _, s := range main {
		keys += s.State.Subjects
	}
	if main[0].Config.MaxMsgsPerSubject > 0 && keys > 0 {
		all = append(all, Setting{"keys", strconv.Itoa(keys)})
	}
	stream := changed(streamSettings(base.Stream), streamSettings(main[0].Config))
	for _, key := range f.notCovered() {
		stream[key] = "true"
	}
	if len(stream) > 0 {
		all = append(all, Setting{"stream-config", stream.String()})
	}
	if consumer := changed(consumerSettings(base.Consumer), consumerSettings(f.mainConsumerConfig(main))); len(consumer) > 0 {
		all = append(all, Setting{"consumer-config", consumer.String()})
	}
	return all
}

// streamSettings returns the settings of c that its kind does not determine.
func streamSettings(c profiles.StreamConfig) profiles.Settings {
	return profiles.Settings{
		"max_msgs_per_subject": strconv.Itoa(c.MaxMsgsPerSubject), "max_msgs": strconv.Itoa(c.MaxMsgs),
		"max_bytes": c.MaxBytes.String(), "max_age": c.MaxAge.String(), "persist_mode": cmp.Or(c.PersistMode, profiles.PersistDefault),
	}
}

func consumerSettings(c profiles.ConsumerConfig) profiles.Settings {
	return profiles.Settings{
		"ack_policy": cmp.Or(c.AckPolicy, profiles.AckExplicit), "mem_storage": strconv.FormatBool(c.MemStorage), "num_replicas": strconv.Itoa(c.Replicas),
	}
}

// changed removes the settings that have the same value in base, and returns the rest.
func changed(base, settings profiles.Settings) profiles.Settings {
	maps.DeleteFunc(settings, func(key, value string) bool { return base[key] == value })
	return settings
}

// notCovered returns the sorted keys of the settings that any stream has and that no run uses.
func (f Found) notCovered() (keys []string) {
	for _, s := range f.Streams {
		keys = append(keys, s.NotCovered...)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// describeOmissions names the streams, consumers and settings that the workload leaves out.
func (f Found) describeOmissions() (lines []string) {
	main := f.mainStreams()[0]
	counts, unknown := map[string]int{}, 0
	for _, s := range f.Streams {
		if s.UnknownConfig {
			unknown++
		} else if s.kindName() != main.kindName() {
			counts[s.kindName()]++
		}
	}
	var others []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		others = append(others, fmt.Sprintf("%s (%s)", kind, measure.Plural(counts[kind], "stream")))
	}
	if others != nil {
		lines = append(lines, fmt.Sprintf("all streams are run as kind %s; kinds not covered: %s", main.kindName(), strings.Join(others, ", ")))
	}
	if f.replicas(f.At) == 1 && f.Groups > 1 {
		lines = append(lines, fmt.Sprintf("all streams are run with 1 replica; to cover the elections of the others, add --set failover.groups=%d", f.Groups))
	}
	if unknown > 0 {
		lines = append(lines, "cannot read the settings of "+measure.Plural(unknown, "stream")+": use --kind or --stream-config")
	}
	if keys := f.notCovered(); keys != nil {
		lines = append(lines, "stream settings not covered: "+strings.Join(keys, ", "))
	}
	if durable, watchers := f.consumers(); durable > 0 && watchers > 0 {
		lines = append(lines, "left out "+measure.Plural(watchers, "watcher")+": consumers with their state in memory write nothing")
	}
	return lines
}
