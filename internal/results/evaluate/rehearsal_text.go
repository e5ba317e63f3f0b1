package evaluate

// This file puts the findings of RuleRehearsal into words.

import (
	"cmp"
	"fmt"

	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// rehearsalWords has the headline and the impact of each reason.
var rehearsalWords = map[Reason]struct{ problem, impact string }{
	SlowAcks:            {"real servers acknowledged publishes slowly", "Publishers wait for seconds, and risk a timeout"},
	LostPublishes:       {"publishes to real servers failed", "Publishers get errors, or no ack within 5 s"},
	LostLeaders:         {"streams on real servers lost their leaders", "A stream rejects publishes until it has a new leader"},
	SlowFailover:        {"real servers took too long to elect new leaders", "Streams or consumers stop for that long when a server fails"},
	KilledForMemory:     {"the kernel killed a real server for its memory", "That can happen again after each restart"},
	ExceededMemory:      {"a real server exceeded the memory limit", "With that limit in force, the kernel may kill the server"},
	MissingMessages:     {"a real server lacks acknowledged messages", "Clients miss those messages once that server leads the stream"},
	UndeliveredMessages: {"real servers did not deliver all messages", "Consumers fall behind, or stop"},
	NotCompleted:        {"the rehearsal did not run to its end", ""},
}

func rehearsalProblem(_ *results.Run, f Finding) Claim {
	problem := rehearsalWords[f.Reason].problem
	switch {
	case f.Reason == NotCompleted, f.Reason == MissingMessages, f.Reason == UndeliveredMessages:
		return Claim{Statement: problem}
	case f.otherSetup:
		return Claim{Statement: problem + " in the rehearsal, and may do so with this change too"}
	}
	return Claim{Statement: problem + " during the " + f.Scope}
}

func rehearsalImpact(_ *results.Run, f Finding) string { return rehearsalWords[f.Reason].impact }

func rehearsalEvidence(run *results.Run, f Finding) string {
	var value float64
	if f.Value != nil {
		value = *f.Value
	}
	count := units.Comma(int64(value))
	var observed string
	switch f.Reason {
	case SlowAcks:
		observed = "The slowest ack took " + units.FormatElapsed(value)
	case LostPublishes:
		observed = fmt.Sprintf("%s of %s publishes got no ack", count, units.Comma(int64(f.Bound)))
	case LostLeaders:
		observed = "The leader changed for " + units.Plural(int(value), "stream")
	case SlowFailover:
		observed = fmt.Sprintf("That took %s, and should take under %g s", units.FormatElapsed(value), f.Bound)
	case KilledForMemory, ExceededMemory:
		return describeMemoryLack(run, f)
	case MissingMessages:
		return fmt.Sprintf("The replicas on %s lack %s", ServerName(run, f.Bottleneck.Server), units.Plural(int64(value), "message"))
	case UndeliveredMessages:
		return "The consumers still waited for " + units.Plural(int64(value), "message") + " long after the load had ended"
	case NotCompleted:
		observed = cmp.Or(run.Rehearsal.Problem, "It stopped before the replicas were compared")
	}
	if f.Bottleneck == nil {
		return observed
	}
	return observed + ". " + describeBottleneck(run, *f.Bottleneck)
}

func describeMemoryLack(run *results.Run, f Finding) string {
	name := ServerName(run, f.Bottleneck.Server)
	switch {
	case f.Reason == ExceededMemory:
		return fmt.Sprintf("The server on %s used %s, and its limit is %s", name, formatBytes(*f.Value), formatBytes(f.Bound))
	case f.Bound == 0:
		return "The host of " + name + " ran out of memory"
	}
	return fmt.Sprintf("The server on %s reached its limit of %s", name, formatBytes(f.Bound))
}

// describeBottleneck returns what a host did while a problem lasted.
func describeBottleneck(run *results.Run, b Bottleneck) string {
	name := ServerName(run, b.Server)
	load := b.Load
	switch b.Resource {
	case MemoryBottleneck:
		return fmt.Sprintf("The server on %s was short of memory, with %s in use", name, formatBytes(float64(load.Memory)))
	case CPUBottleneck:
		if load.Throttled >= measure.CPUNoise {
			return fmt.Sprintf("A CPU quota stopped the server on %s for %.0f%% of that time", name, 100*load.Throttled)
		}
		return fmt.Sprintf("The CPUs of the host of %s were %.0f%% busy", name, 100*load.CPUBusy)
	case NetworkBottleneck:
		return fmt.Sprintf("The network of the host of %s was the limit: it sent %s and received %s",
			name, formatThroughput(load.Sent), formatThroughput(load.Received))
	case VolumeBottleneck:
		return fmt.Sprintf("The volume %s was the limit: it read %s and wrote %s, and its requests took %s",
			name, formatThroughput(load.Read), formatThroughput(load.Written), units.FormatLatency(load.DiskLatency))
	}
	return "No volume, link, CPU or memory was at its limit"
}

func rehearsalFix(run *results.Run, f Finding) string {
	const again = "run the rehearsal again"
	switch {
	case f.otherSetup:
		return "rehearse with this change"
	case f.Reason == MissingMessages:
		return "check the kernel log (dmesg) of that host, and keep production data off this setup"
	case f.Bottleneck == nil:
		return again
	}
	name := ServerName(run, f.Bottleneck.Server)
	switch f.Bottleneck.Resource {
	case MemoryBottleneck:
		return "give each server more memory, and set GOMEMLIMIT to 75% of it"
	case CPUBottleneck:
		return "give the host of " + name + " more CPUs or stop its other work, and " + again
	case NetworkBottleneck:
		return "use a faster network for the host of " + name
	case VolumeBottleneck:
		return "use a faster volume than " + name
	}
	return again + ", and look at the chart of its page"
}
