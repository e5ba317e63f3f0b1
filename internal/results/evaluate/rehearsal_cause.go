package evaluate

// This file finds what limited the servers of a rehearsal, from what each host did while the problem lasted.

import (
	"math"
	"slices"

	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/upstream"
)

// Bottleneck is the resource of one host that explains a problem of a rehearsal.
type Bottleneck struct {
	// Resource is empty if none stood out.
	Resource BottleneckResource `json:"resource,omitempty"`
	Server   int                `json:"server"` // the index of the volume
	// Load is the mean of what the host did meanwhile, with the peak of the memory.
	Load measure.HostSecond `json:"-"`
}

// BottleneckResource is a resource that can limit a server.
type BottleneckResource string

// The resources.
const (
	VolumeBottleneck  BottleneckResource = "volume"
	NetworkBottleneck BottleneckResource = "network"
	CPUBottleneck     BottleneckResource = "cpus"
	MemoryBottleneck  BottleneckResource = "memory"
)

// saturatedFraction is the mean utilization from which a link or a volume was the limit. The seconds around a problem
// include some in which it was not.
const saturatedFraction = 0.7

// bottleneckOf returns the cause of a problem in a phase.
func bottleneckOf(run *results.Run, p measure.Phase, reason Reason) Bottleneck {
	r := run.Rehearsal
	loads := loadsDuring(r, troubledSeconds(r, p, reason))
	blame := func(resource BottleneckResource, server int) Bottleneck {
		b := Bottleneck{Resource: resource, Server: server}
		if server >= 0 && server < len(loads) {
			b.Load = loads[server]
		}
		return b
	}
	switch reason {
	case KilledForMemory:
		return blame(MemoryBottleneck, append(slices.Clip(p.OutOfMemory), 0)[0])
	case ExceededMemory:
		_, server := r.PeakMemory(p)
		return blame(MemoryBottleneck, server)
	}

	// A quorum does not need the server that is away, so only its link and its catch-up can be the target's fault. It can also
	// depose a leader, because a follower that is blocked for some seconds starts an election.
	targetCounts := p.Name == measure.SteadyPhase || reason == NotCompleted || reason == LostLeaders || r.Phase(measure.KillPhase) == nil
	isNeeded := func(server int) bool { return server != r.Target || targetCounts }
	speeds := rehearsedSpeeds(run)
	// Each sign has a strength, and explains the problem from 1 on. Memory comes first, because a lack of it costs CPU time and
	// I/O. CPUs that are merely busy come late, because a long queue on a link or a device is more specific.
	signs := []struct {
		resource BottleneckResource
		strength func(server int, load measure.HostSecond) float64
	}{
		{MemoryBottleneck, func(_ int, load measure.HostSecond) float64 { return memoryPressure(r, load) }},
		{MemoryBottleneck, func(server int, load measure.HostSecond) float64 { return rereading(r, p, server, load) }},
		{CPUBottleneck, func(_ int, load measure.HostSecond) float64 { return throttling(load) }},
		{NetworkBottleneck, func(server int, load measure.HostSecond) float64 { return linkPressure(r, server, load) }},
		{VolumeBottleneck, func(_ int, load measure.HostSecond) float64 { return deviceQueue(load) }},
		{CPUBottleneck, func(_ int, load measure.HostSecond) float64 { return cpuPressure(load) }},
		{VolumeBottleneck, func(server int, load measure.HostSecond) float64 {
			return volumePressure(speeds[server], load)
		}},
	}
	for _, sign := range signs {
		strengths := make([]float64, len(loads))
		for server, load := range loads {
			if isNeeded(server) || sign.resource == NetworkBottleneck {
				strengths[server] = sign.strength(server, load)
			}
		}
		if len(loads) > 0 && slices.Max(strengths) >= 1 {
			return blame(sign.resource, slices.Index(strengths, slices.Max(strengths)))
		}
	}
	return Bottleneck{}
}

// troubledSeconds returns the seconds in which the publishes of a phase waited, or all of them if the problem is another one.
func troubledSeconds(r *measure.Rehearsal, p measure.Phase, reason Reason) (seconds []int) {
	var all []int
	for second, acks := range r.Acks {
		if float64(second+1) <= p.From || float64(second) >= p.To {
			continue
		}
		all = append(all, second)
		var wait float64
		switch {
		case acks.Lost > 0:
			wait = results.WarnPromise.Ack.Seconds()
		case p.Acks.Lost() == 0: // slow acks at other times need not have the cause of a loss
			wait = min(acks.Max, results.WarnPromise.Ack.Seconds())
		}
		if wait >= results.PassPromise.Ack.Seconds() {
			for later := range int(math.Ceil(wait)) {
				seconds = append(seconds, second+later)
			}
		}
	}
	if seconds == nil || reason == NotCompleted {
		return all
	}
	slices.Sort(seconds)
	return slices.Compact(seconds)
}

// loadsDuring returns the mean of some seconds for each host, with the peak of its memory.
func loadsDuring(r *measure.Rehearsal, seconds []int) (loads []measure.HostSecond) {
	for _, host := range r.Hosts {
		observed := slices.DeleteFunc(slices.Clone(seconds), func(second int) bool { return second >= len(host.Seconds) })
		var mean measure.HostSecond
		n := float64(len(observed))
		for _, second := range observed {
			s := host.Seconds[second]
			mean.Memory = max(mean.Memory, s.Memory)
			mean.Read += s.Read / n
			mean.Written += s.Written / n
			mean.DiskBusy += s.DiskBusy / n
			mean.DiskLatency += s.DiskLatency / n
			mean.CPUBusy += s.CPUBusy / n
			mean.Throttled += s.Throttled / n
			mean.Sent += s.Sent / n
			mean.Received += s.Received / n
		}
		loads = append(loads, mean)
	}
	return loads
}

// memoryPressure is 1 if the server leaves almost none of its limit to the page cache, or if its live heap exceeds GOMEMLIMIT.
// Go then collects garbage all the time.
func memoryPressure(r *measure.Rehearsal, load measure.HostSecond) (pressure float64) {
	const ofLimit, ofGoMemLimit = 0.95, 1.25
	if r.MemoryLimit > 0 {
		pressure = float64(load.Memory) / (ofLimit * float64(r.MemoryLimit))
	}
	if r.GoMemLimit > 0 {
		pressure = max(pressure, float64(load.Memory)/(ofGoMemLimit*float64(r.GoMemLimit)))
	}
	return pressure
}

// rereading is 1 if a leader at its GOMEMLIMIT has read twice the bytes that the copy and the cold loads explain. Each garbage
// collection drops the blocks that it is sending, so it loads them again and again, which saturates its volume.
func rereading(r *measure.Rehearsal, p measure.Phase, server int, load measure.HostSecond) float64 {
	const nearLimit = 0.9
	isAtLimit := r.GoMemLimit > 0 && float64(load.Memory) >= nearLimit*float64(r.GoMemLimit)
	if !isAtLimit || server >= len(p.Served) || p.Served[server] == 0 {
		return 0
	}
	var read float64
	for _, s := range r.Hosts[server].During(p.From, p.To) {
		read += s.Read
	}
	return read / (2 * float64(p.Served[server]+int64(p.ColdLoads)*upstream.LargeBlock))
}

// throttling is 1 if a CPU quota has taken so much time that it can explain a timeout.
func throttling(load measure.HostSecond) float64 {
	if (measure.CPUUse{Lost: load.Throttled}).Limit() < measure.CPUsContended {
		return 0
	}
	return 1 + load.Throttled
}

// cpuPressure is 1 if the CPUs had no time to spare.
func cpuPressure(load measure.HostSecond) float64 {
	if (measure.CPUUse{Busy: load.CPUBusy, Throttled: load.Throttled}).Limit() < measure.CPUsSaturated {
		return 0
	}
	return 1 + load.CPUBusy + load.Throttled
}

// linkPressure is 1 if a host has used most of what its best link carries, or if even its nearest peer is far away. A slow
// link of another host does not lower either.
func linkPressure(r *measure.Rehearsal, server int, load measure.HostSecond) (pressure float64) {
	const longRoundTrip = 0.25 // seconds; an ack takes a few
	var out, in float64
	nearest := math.Inf(1)
	for _, link := range r.Links {
		switch {
		case link.Loopback:
		case link.From == server:
			out = max(out, link.Throughput)
			nearest = min(nearest, link.RoundTrip)
		case link.To == server:
			in = max(in, link.Throughput)
		}
	}
	if out == 0 || in == 0 {
		return 0
	}
	return max(load.Sent/out/saturatedFraction, load.Received/in/saturatedFraction, nearest/longRoundTrip)
}

// deviceQueue is 1 if the device was busy, and its requests waited far longer than a lack of CPU time could make them.
func deviceQueue(load measure.HostSecond) float64 {
	const longLatency = 0.1 // seconds
	if load.DiskBusy < saturatedFraction {
		return 0
	}
	return load.DiskLatency / longLatency
}

// volumePressure is 1 if the device was mostly busy, or moved most of what the check has measured. The statistics of a device
// do not show a limit of its cgroup.
func volumePressure(speed HostSpeed, load measure.HostSecond) float64 {
	return max(speed.used(load), load.DiskBusy) / saturatedFraction
}
