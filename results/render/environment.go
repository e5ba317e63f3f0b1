package render

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// factLines are what was looked at, and what else must be known of a run to read it.
func factLines(run *results.Run) (lines page.Lines) {
	v := run.Volume
	lines.Add("volume", v.Path+": "+strings.Join(volumeWords(v), ", ")+page.If(len(v.MountOptions) > 0, " (%s)", strings.Join(v.MountOptions, ",")))
	lines.Add("durability", persistence(v.Persistence))
	switch run.Kind() {
	case results.Planning:
		lines.Add("varied", searched(run)+": one at a time, until a threshold fails")
		fallthrough
	default:
		lines.Add("workload", run.Profile.ID()+": "+workload(run.Profile.Workload))
	}
	lines.Add("host", strings.Join(hostWords(run), ", "))
	lines.Add("semaphore", page.If(len(run.Semaphore.Evaluated) > 0, "max_concurrent_io %s (%s)", joinInts(run.Semaphore.Evaluated), run.Semaphore.Source))
	lines.Add("raft", raftWords(run.Raft))
	lines.Add("targets", targetWords(run.Raft))
	lines.Add("run", fmt.Sprintf("%s, %.1f s of %.0f s, seed %d, storebench %s", run.ID,
		run.Ended.Sub(run.Started).Seconds(), run.MaxDuration, run.Seed, run.Tool.Version))
	lines.Add("canary", watchedWords(run))
	lines.Add("start", startWords(run))
	lines.Add("labels", joinLabels(run.Labels))
	return lines
}

// watchedWords says for how long the volume was looked at between what the steps measured.
func watchedWords(run *results.Run) string {
	return page.If(run.Watched() != 0, "%.1f s between the steps, one small durable write at a time", run.Watched())
}

// startWords says how close to the moment that was asked for a run began.
func startWords(run *results.Run) string {
	switch {
	case run.StartAt.IsZero():
		return ""
	case run.Started.Before(run.StartAt):
		return "the run ended before the moment asked for, " + run.StartAt.Format(time.RFC3339)
	}
	return fmt.Sprintf("%s, %v after the moment asked for", run.Started.Format(time.RFC3339), run.Started.Sub(run.StartAt).Round(time.Millisecond))
}

// raftWords says which servers the Raft groups were made of, where those stood that
// had no volume, and how long they took.
func raftWords(r *results.Raft) string {
	if r == nil {
		return ""
	}
	words := "nats-server " + r.Server
	if r.Linked {
		words += " (linked in)"
	} else {
		words += " (--nats-server)"
	}
	if r.Seconds > 0 {
		words += fmt.Sprintf(", %.1f s in all rounds", r.Seconds)
	}
	switch {
	case r.Peers != nil:
		kind := "on a disk"
		if r.Peers.InMemory() {
			kind = "in memory"
		}
		return fmt.Sprintf("%s; other servers %s: %s", words, kind, r.Peers.Path)
	case len(r.Targets) == 0:
		return words + "; all servers are on the volume"
	}
	return words
}

// targetWords are the further volumes, each under a server of its own.
func targetWords(r *results.Raft) string {
	if r == nil {
		return ""
	}
	var words []string
	for _, v := range r.Targets {
		words = append(words, v.Path+": "+strings.Join(volumeWords(v), ", ")+"; durability: "+persistence(v.Persistence))
	}
	return strings.Join(words, "; ")
}

func volumeWords(v system.Volume) []string {
	if v.FileSystem == "" {
		return []string{"unknown file system"}
	}
	words := []string{v.FileSystem}
	if name := deviceName(v); name != "" && name != v.FileSystem {
		words = append(words, name)
	}
	if v.Silent { // it did not tell its size
		return words
	}
	return append(words, measure.FormatValue(float64(v.AvailableBytes), measure.Bytes)+" "+strings.Replace(v.Room().Available(), "available", "free", 1))
}

// persistence says whether what was synced is there after a power cut.
func persistence(p system.Persistence) string {
	word, ok := map[system.PersistenceState]string{
		system.PersistenceAssumed: "assumed", system.PersistenceUnknown: "unknown", system.PersistenceTested: "tested", system.NotPersistent: "not durable",
	}[p.State]
	if !ok || p.How == "" {
		return word
	}
	return word + ": " + p.How
}

func hostWords(run *results.Run) []string {
	words := []string{strings.TrimSpace(run.Host.OS + "/" + run.Host.Arch + " " + run.Host.Kernel), measure.Plural(run.Host.CPUs, "CPU")}
	if run.Host.Memory > 0 {
		words = append(words, measure.FormatFixed(float64(run.Host.Memory), measure.Bytes)+" memory")
	}
	return append(words, "nats-server "+run.Tool.NATSServer)
}

// header returns the volume, workload and server settings that a report begins with.
func header(run *results.Run) page.Lines {
	w := run.Profile.Workload
	server := fmt.Sprintf("nats-server %s, sync_interval=%s", serverVersion(run), strings.Replace(w.Sync, "default", "2m", 1)) +
		page.If(len(run.Semaphore.Evaluated) > 0, ", I/O semaphore %s", joinInts(run.Semaphore.Evaluated)) +
		page.If(w.Cipher != "none", ", cipher %s", w.Cipher) + page.If(w.Compression != "none", ", compression %s", w.Compression)
	return page.Lines{{Name: "Volume", Value: volumeLine(run.Volume)}, {Name: "Workload", Value: workload(w)}, {Name: "Server", Value: server}}
}

// volumeLine returns the path, file system, device and free space, and the durability unless it is just assumed.
func volumeLine(v system.Volume) string {
	const maxPath = 64
	path := []rune(v.Path)
	if len(path) > maxPath {
		path = append([]rune("…"), path[len(path)-maxPath:]...)
	}
	durability, _, _ := strings.Cut(persistence(v.Persistence), ":")
	return fmt.Sprintf("%s (%s%s)", string(path), strings.Join(volumeWords(v), ", "), page.If(durability != "" && durability != "assumed", ", durability: %s", durability))
}

// serverVersion returns the version of nats-server that the run was evaluated for.
func serverVersion(run *results.Run) string {
	return cmp.Or(run.Semaphore.Version, run.Tool.NATSServer)
}

func deviceName(v system.Volume) string { return cmp.Or(v.Device.Source, v.Device.Name) }

func workload(w profiles.Workload) string {
	return fmt.Sprintf("%s msg/s, %s, %s (R%d), %s, %s", measure.FormatValue(w.Rate, measure.Count), spaced(w.MessageSize), measure.Plural(w.Streams, "stream"),
		cmp.Or(w.Replicas, profiles.Replicas), measure.Plural(w.Consumers, "consumer"), measure.Plural(w.Groups, "Raft group")) +
		page.If(w.Publishers > 0, ", %s", measure.Plural(w.Publishers, "publisher")) +
		page.If(w.Stored > 0, ", %s stored", measure.FormatFixed(float64(w.Stored), measure.Bytes))
}

func joinInts(all []int) string {
	var words []string
	for _, n := range all {
		words = append(words, fmt.Sprint(n))
	}
	return strings.Join(words, ", ")
}

func joinLabels(labels map[string]string) string {
	return strings.Join(results.LabelPairs(labels), " ")
}
