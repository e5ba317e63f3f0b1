// Package servers samples running nats-servers and determines whether storage, or another
// resource, is the cause of their problems. It uses their monitoring endpoints.
package servers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/nats/monitor"
)

// endpointTimeout applies to each monitoring request.
const endpointTimeout = 4 * time.Second

// Sample is two snapshots of a server.
type Sample struct{ monitor.Sample }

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

// Collect takes two snapshots of each target, interval apart. Unreachable targets have a failure
// instead of a sample.
func Collect(ctx context.Context, targets []*monitor.Server, interval time.Duration) (samples []Sample, failures []Failure) {
	responses := monitor.TakeSamples(ctx, targets, interval, endpointTimeout)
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
			}
			// A timeout is evidence about the server only if the network path is known to work.
			isEvidence := first.Hung && anyAnswered
			failures = append(failures, Failure{target.Name, reason, !isEvidence})
			if !isEvidence {
				continue
			}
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
		hasRaftz := endpoint == "raftz" && t.Error != monitor.ErrNoEndpoint.Error()
		essential := slices.Contains([]string{"varz", "jsz", "healthz"}, endpoint) || hasRaftz
		failed := t.Error != "" && !t.Hung
		if f := (Failure{"/" + endpoint + " of " + s.Name(), t.Error, true}); essential && failed && !slices.Contains(failures, f) {
			failures = append(failures, f)
		}
	}
	return failures
}
