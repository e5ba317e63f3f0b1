package cli

import (
	"context"
	"fmt"

	"storebench/internal/engine"
	"storebench/internal/powerloss"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
	"storebench/results/system"
)

// Names of the worker handlers that addPowerLossTest calls.
const (
	readPowercut    = "read-powercut"
	findFingerprint = "find-fingerprint"
)

// addPowerLossTest adds the power loss test in file to req, or a note on why it does not apply to the
// volume. A hung volume is not an error here: the run reports it.
func addPowerLossTest(ctx context.Context, file string, req *engine.Request) error {
	if file == "" {
		return nil
	}
	r, err := worker.CallOnFile(ctx, file, readPowercut, powerloss.ReadResult)
	if err != nil {
		return err
	}
	fingerprint, err := worker.Call[volume.Fingerprint](ctx, "the volume of "+req.Dir, findFingerprint, req.Dir)
	var durability system.Durability
	if err == nil {
		durability, err = r.Durability(fingerprint)
	}
	if err != nil {
		req.Notes = append(req.Notes, fmt.Sprintf("the power loss test in %s does not apply to this volume: %v", file, err))
		return nil
	}
	req.Durability = &durability
	return nil
}

// sendFingerprint runs in a worker and identifies the volume of dir.
func sendFingerprint(_ context.Context, dir string, out *worker.Encoder) error {
	found, err := volume.FingerprintOf(dir)
	out.Send(found)
	return err
}
