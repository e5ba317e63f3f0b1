package discover

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/nats/monitor"
	"storebench/profiles/workload"
	"storebench/results/measure"
)

// readConfig sets the stream's settings from its configuration.
func (s *Stream) readConfig(config monitor.StreamConfig) {
	var g workload.StreamGroup
	known := maps.Clone(config.Settings) // a newer server has others
	maps.DeleteFunc(known, func(key string, _ json.RawMessage) bool {
		return !slices.Contains(workload.StreamSchema.Keys(), key)
	})
	data, err := json.Marshal(known)
	var settings workload.Settings
	if err == nil {
		settings, err = workload.StreamSchema.ParseJSON(data)
	}
	if err == nil {
		err = workload.StreamSchema.Apply(&g, settings)
	}
	s.Config, s.NotCovered, s.UnknownConfig = g.Config, g.NotCovered, err != nil
}

// consumerConfig returns the settings of c. Those that the server does not report are the defaults.
func consumerConfig(c monitor.Consumer) workload.ConsumerConfig {
	config := workload.ConsumerConfig{MemStorage: c.Config.MemStorage}
	if policy := c.Config.AckPolicy; policy == workload.AckAll || policy == workload.AckNone {
		config.AckPolicy = policy
	}
	if c.Config.Replicas == 1 {
		config.Replicas = 1
	}
	return config
}

// kindName names the settings that decide how a stream writes, such as "workqueue" or "async stream".
func (s Stream) kindName() string {
	if s.Config.PersistMode == workload.PersistAsync {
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
		if replicated && s.Config.PersistMode == workload.PersistAsync { // nats-server rejects the combination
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
func (f Found) mainConsumerConfig(main []Stream) workload.ConsumerConfig {
	durable, watchers := f.consumers()
	inMemory := durable == 0 && watchers > 0
	removesOnAck := main[0].Config.RemovesOnAck()
	best := workload.ConsumerConfig{MemStorage: inMemory}
	watchersExpected := inMemory || durable == 0 && main[0].Config.Kind() == workload.KindKV
	if watchersExpected && !removesOnAck {
		best = workload.Watcher()
	}
	counts := map[workload.ConsumerConfig]int{}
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

// notCovered returns the sorted names of the settings that any stream has and that no run uses.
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
		lines = append(lines, fmt.Sprintf("all streams are run as kind %s; kinds not covered: %s",
			main.kindName(), strings.Join(others, ", ")))
	}
	if f.replicas(f.At) == 1 && f.Groups > 1 {
		lines = append(lines, fmt.Sprintf("all streams are run with 1 replica; "+
			"to cover the elections of the %d Raft groups, add a replicated group with rate 0 to a profile "+
			"(storebench profiles show)", f.Groups))
	}
	if unknown > 0 {
		lines = append(lines, "cannot read the settings of "+measure.Plural(unknown, "stream")+
			": use --kind or --stream-config")
	}
	if keys := f.notCovered(); keys != nil {
		lines = append(lines, "settings not covered: "+strings.Join(keys, ", "))
	}
	if durable, watchers := f.consumers(); durable > 0 && watchers > 0 {
		lines = append(lines, "left out "+measure.Plural(watchers, "watcher")+
			": consumers with their state in memory write nothing")
	}
	return lines
}
