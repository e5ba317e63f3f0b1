// Package servers samples running nats-servers and determines whether storage, or another
// resource, is the cause of their problems. It uses their monitoring endpoints and, for servers
// on this machine, process and device statistics.
package servers

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
	"storebench/results/measure"
)

// endpointTimeout applies to each monitoring request.
const endpointTimeout = 4 * time.Second

// Sample is two snapshots of a server. Process and System are nil unless it runs on this machine.
type Sample struct {
	monitor.Sample
	Process *host.Server `json:"process,omitempty"`
	// System holds the statistics of the machine and the store's device between the snapshots.
	System *measure.Context `json:"system,omitempty"`
}

// Name returns the server name, or the address if the server did not report a name.
func (s Sample) Name() string {
	for _, snap := range []*monitor.Snapshot{s.After, s.Before} {
		if snap.Varz != nil && snap.Varz.Name != "" {
			return snap.Varz.Name
		}
		if snap.Routes != nil && snap.Routes.Name != "" {
			return snap.Routes.Name
		}
	}
	return cmp.Or(s.After.Server, s.Before.Server)
}

// varz returns the most recent response of /varz, or nil.
func (s Sample) varz() *monitor.Varz { return cmp.Or(s.After.Varz, s.Before.Varz) }

func (s Sample) elapsed() time.Duration { return s.After.At.Sub(s.Before.At) }

// Failure is a server or endpoint that could not be queried.
type Failure struct {
	Target, Reason string
	// Required is set if the servers cannot be called healthy without Target. Otherwise the
	// server has a sample, in which Analyze reports the timeout.
	Required bool
}

// Collect takes two snapshots of each target, interval apart. Each sample's Process points to its
// element of processes, if it has one. Unreachable targets have a failure instead of a sample.
func Collect(ctx context.Context, targets []*monitor.Server, processes []host.Server, interval time.Duration) (samples []Sample, failures []Failure) {
	samplers := make([]*measure.ContextSampler, len(processes))
	for i, p := range processes {
		samplers[i] = measure.StartContext([]string{storeDevice(p)}, p.PID)
	}
	responses := monitor.TakeSamples(ctx, targets, interval, endpointTimeout)
	systems := make([]measure.Context, len(samplers))
	for i, sampler := range samplers {
		c := sampler.Stop()
		systems[i] = measure.Context{Device: c.Device, Pressure: c.Pressure, CPU: c.CPU}
	}
	anyAnswered := slices.ContainsFunc(responses, monitor.Sample.Responded)
	for i, target := range targets {
		s := Sample{Sample: responses[i]}
		if s.Responded() {
			failures = append(failures, s.endpointFailures()...)
		} else {
			first := s.After.Timings[0]
			reason := first.Error
			if first.Hung {
				reason = fmt.Sprintf("timed out after %v", endpointTimeout)
			} else if target.Sequential && reason == monitor.ErrNoEndpoint.Error() {
				reason = "no responder in the system account: the server has stopped, or its routes are down"
			}
			// A timeout is evidence about the server only if the network path is known to work.
			isEvidence := first.Hung && (anyAnswered || target.Discovered)
			failures = append(failures, Failure{target.Name, reason, !isEvidence})
			if !isEvidence {
				continue
			}
		}
		if p := s.findProcess(processes); p >= 0 {
			s.Process, s.System = &processes[p], &systems[p]
		}
		samples = append(samples, s)
	}
	return samples, failures
}

// endpointFailures returns the essential endpoints that failed on a responsive server, for
// example because a proxy blocks them. Timeouts are evidence, not failures.
func (s Sample) endpointFailures() (failures []Failure) {
	if !s.After.Responded() && !s.After.Timings[0].Hung {
		return []Failure{{s.Name(), "it stopped or restarted between the two snapshots", true}}
	}
	for _, t := range slices.Concat(s.After.Timings, s.Before.Timings) {
		endpoint, _, _ := strings.Cut(t.Endpoint, " ") // without the account
		// raftz does not exist before 2.10.18, or without Raft groups.
		essential := slices.Contains([]string{"varz", "jsz", "healthz"}, endpoint) || endpoint == "raftz" && t.Error != monitor.ErrNoEndpoint.Error()
		failed := t.Error != "" && !t.Hung
		if f := (Failure{"/" + endpoint + " of " + s.Name(), t.Error, true}); essential && failed && !slices.Contains(failures, f) {
			failures = append(failures, f)
		}
	}
	return failures
}

// storeDevice returns the name in /proc/diskstats of the device that holds p's store, or "".
func storeDevice(p host.Server) string {
	if p.Mount == nil {
		return ""
	}
	link, err := os.Readlink("/sys/dev/block/" + p.Mount.Number)
	if err != nil {
		return ""
	}
	return filepath.Base(link)
}

// maxStartDelay is the tolerance between the start of a process and the start time in its /varz.
const maxStartDelay = 3 * time.Second

// findProcess returns the index of the process that matches the server best, or -1 if there is
// no match or a tie.
func (s Sample) findProcess(processes []host.Server) int {
	index, best := -1, 0
	for i, p := range processes {
		if score := s.matchScore(p); score > best {
			index, best = i, score
		} else if score == best {
			index = -1
		}
	}
	return index
}

// matchScore rates how well p matches the server; 0 is no match. A server on another machine can
// have the same name, store directory or start time, so two of these must match, or the monitoring
// address. If /varz hangs, the name has to suffice.
func (s Sample) matchScore(p host.Server) (score int) {
	v, sameName := s.varz(), p.NameSum != 0 && p.NameSum == host.NameSum(s.Name())
	for _, same := range []bool{sameName, s.usesStoreDir(p.StoreDir), v != nil && v.Start.Sub(p.Started).Abs() < maxStartDelay} {
		if same {
			score++
		}
	}
	switch {
	case p.Monitor != "" && s.After.Server == p.Monitor:
		return score + 4 // outweighs the other three
	case p.NameSum != 0 && !sameName, v != nil && score < 2:
		return 0
	}
	return score
}

// usesStoreDir reports whether dir matches the server's store_dir, which may be relative.
func (s Sample) usesStoreDir(dir string) bool {
	v := s.varz()
	if v == nil || v.JetStream.Config == nil {
		return false
	}
	configured := v.JetStream.Config.StoreDir
	for strings.HasPrefix(configured, "../") {
		configured = configured[len("../"):]
	}
	dir = path.Join(dir, "jetstream")
	return dir == configured || strings.HasSuffix(dir, "/"+configured)
}
