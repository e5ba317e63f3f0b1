package probes

import (
	"context"

	"storebench/internal/probes/blocking"
)

// Peers are the rounds that run on other volumes at the same time. Volumes that share a backend slow each other down,
// so a probe measures only while all of them have their load.
type Peers interface {
	// Arrive reports that this round has reached its next meeting point. The channel receives a value once all
	// others have reached theirs.
	Arrive() <-chan struct{}
	// Exchange is a meeting point at which each round gives a message. It returns all of them, in the order of the volumes.
	Exchange(ctx context.Context, message string) ([]string, error)
	// Stop reports that the load of this round has ended early. The context of the others then ends with ErrPeerStopped.
	Stop()
}

// ErrPeerStopped ends a round that would otherwise go on without the load of another volume.
var ErrPeerStopped = blocking.ErrPeerStopped

// awaitPeers waits until all volumes have reached this point of the round, or ctx is done.
func (env *Env) awaitPeers(ctx context.Context) {
	if env.Peers == nil {
		return
	}
	if env.Canary != nil { // a write behind the load of the first volumes to start would delay this one
		resume := env.Canary.Pause(env.Probe)
		defer resume()
	}
	select {
	case <-env.Peers.Arrive():
	case <-ctx.Done():
	}
}

// repeatUntilPeersArrive is like awaitPeers, but calls load again and again while it waits. A volume that has finished
// measuring would otherwise leave its part of a shared backend to the slower ones.
func (env *Env) repeatUntilPeersArrive(ctx context.Context, load func() error) error {
	if env.Peers == nil {
		return nil
	}
	arrived := env.Peers.Arrive()
	for {
		select {
		case <-arrived:
			return nil
		default:
		}
		if err := blocking.Await(ctx, load); err != nil {
			return err
		}
	}
}
