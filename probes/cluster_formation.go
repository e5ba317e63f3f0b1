package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/nats/testcluster"
	"storebench/internal/sys/sampling"
	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// awaitFormation waits for the cluster to form. If the volume prevents that, it returns a round
// with an unfinished measurement, and no error.
func (rc *raftCluster) awaitFormation(
	ctx context.Context, start time.Time, sampler *sampling.Sampler,
) (measure.Rounds, error) {
	timeoutCtx, cancel := context.WithTimeout(ctx, rc.spec.startupTimeout)
	defer cancel()
	took, err := rc.cluster.WaitFormed(timeoutCtx)
	startup := measure.Latency(metrics.ClusterStartup, singleOp(took, err == nil))
	round := measure.NewRound(start, took, sampler.Stop(), startup)
	var formErr *testcluster.FormationError
	switch {
	case err == nil:
		return measure.Rounds{round}, nil
	case !errors.As(err, &formErr):
		return nil, rc.explainExit(ctx, err)
	}
	reason := rc.diagnoseFormation(ctx, formErr)
	if reason == "" {
		return nil, withVolumeError(ctx, rc.env.Dir, err)
	}
	round.Warnings = []string{fmt.Sprintf("%v because of the volume: %s", formErr, reason)}
	return measure.Rounds{round}, nil
}

// diagnoseFormation returns the evidence that the volume kept the cluster from forming, or "" if
// there is none.
//
// A control cluster in memory is needed because a slow candidate that keeps requesting votes
// deposes the other servers each time.
func (rc *raftCluster) diagnoseFormation(ctx context.Context, e *testcluster.FormationError) string {
	if len(e.Missing) == 1 && e.Missing[0] == target {
		return "the other servers formed a cluster"
	}
	rc.savedPeak = rc.peakMemory()
	switch {
	case errors.Is(rc.close(ctx), ErrAborted):
		return "a server on the volume is blocked in the kernel"
	case rc.formsInMemory(ctx):
		return "the same servers form a cluster on tmpfs"
	}
	return ""
}

// formsInMemory reports whether the same cluster forms in time with all stores in memory.
func (rc *raftCluster) formsInMemory(ctx context.Context) bool {
	control := rc.opts
	for i := range control.Stores {
		control.Stores[i] = filepath.Join(rc.env.Raft.Memory, fmt.Sprintf("control-%d", i))
		if os.Mkdir(control.Stores[i], 0o700) != nil {
			return false
		}
	}
	cluster, err := testcluster.Start(ctx, control)
	if err != nil {
		return false
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, rc.spec.startupTimeout)
	defer cancel()
	_, err = cluster.WaitFormed(timeoutCtx)
	return errors.Join(err, closeCluster(ctx, cluster)) == nil
}

// explainExit wraps the error of a server's exit in volume.ErrServerCrash if the server crashed, was the only
// one to, stored on the volume, and a control cluster forms in memory.
func (rc *raftCluster) explainExit(ctx context.Context, err error) error {
	var exitErr *testcluster.ExitError
	crashedAlone := errors.As(err, &exitErr) && exitErr.Crashed() && rc.onlyCrashedOnVolume(exitErr.Node)
	if crashedAlone && ctx.Err() == nil {
		rc.savedPeak = rc.peakMemory()
		if rc.close(ctx) == nil && rc.formsInMemory(ctx) {
			return fmt.Errorf("%w: %w", volume.ErrServerCrash, err)
		}
	}
	return withVolumeError(ctx, rc.env.Dir, err)
}

// onlyCrashedOnVolume reports whether the named server stores on the volume and all others are
// running.
func (rc *raftCluster) onlyCrashedOnVolume(name string) bool {
	for i, n := range rc.cluster.Nodes() {
		if n.Name == name && i != target {
			return false
		}
		if n.Name != name && n.Err() != nil {
			return false
		}
	}
	return true
}
