package k8scmd

// This file has the part of k8s check for a workload with several servers, whose check runs in this process.

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/k8s"
	"storebench/internal/k8s/manifest"
	"storebench/internal/profiles"
	"storebench/internal/results"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
)

// serverJobTTL is how long Kubernetes keeps the finished job of a server. Its log has no run, so storebench needs
// only the time to see why it ended.
const serverJobTTL = time.Minute

// prepareServers adapts the options of the jobs to the workload's number of servers.
func (f *CheckFlags) prepareServers() error {
	f.Servers = f.servers()
	if f.serverFlag > 0 && f.Servers > 0 && f.serverFlag != f.Servers {
		return cmderr.Usagef("--servers is %d before -- and %d after it: pass it once", f.serverFlag, f.Servers)
	}
	if f.Servers > 1 {
		f.Wait = f.wait
		f.TTL = serverJobTTL
		// The pods end with their check, so the deadline only has to be too long for any check.
		f.Deadline += f.CheckTime
	}
	return nil
}

// clientMemory is the bytes that the pod of a rehearsal has beside those of its server, for storebench and its clients.
const clientMemory = 512 << 20

// allowForRehearsal gives the pods the memory and the time for real servers.
func (f *JobFlags) allowForRehearsal(req engine.Request) error {
	req.Volumes = make([]runner.Location, max(1, f.servers()))
	timeLimit, err := engine.RehearsalTimeLimit(req)
	if err != nil {
		return cmderr.Usagef("%w: add --servers %d", err, req.Profile.Workload.ServerCount())
	}
	// With a limit that we had chosen, a server could be killed although the user's would not be.
	server := req.Profile.Workload.Server
	if !server.HasMemoryLimit() {
		return cmderr.Usagef("--rehearse needs the memory of your servers, which its pods must have too: " +
			"pass it after --, as in --memory-limit 8GiB")
	}
	f.Memory = max(f.Memory, int64(server.Memory)+clientMemory)
	f.CheckTime += timeLimit
	return nil
}

// checkTogether runs storebench check with the given flags on the volumes of several pods.
func (f *CheckFlags) checkTogether(ctx context.Context, args []string, volumes []runner.Location) (*results.Check, error) {
	check := f.NewCheck()
	cmd := check.Command()
	cmd.SetContext(ctx)
	cmd.SetErr(io.Discard) // parseCheckArgs has shown the notes on the workload
	if err := cmd.ParseFlags(args); err != nil {
		return nil, err
	}
	profile, err := f.newProfile()
	if err != nil {
		return nil, err
	}
	req, err := check.RequestTogether(cmd, profile, volumes)
	if err != nil {
		return nil, err
	}
	return engine.Check(ctx, req)
}

// newProfile returns a copy of the profile, because a check changes its own.
func (f *CheckFlags) newProfile() (*profiles.Profile, error) {
	if f.ProfileText != nil {
		return profiles.Parse(f.Profile, f.ProfileText)
	}
	return profiles.Load(f.Profile)
}

// NewHold returns the hidden command that keeps the pod of a server running.
func NewHold() *cobra.Command {
	return &cobra.Command{
		Use:    manifest.HoldCommand + " WAIT",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			wait, err := time.ParseDuration(args[0])
			if err != nil {
				return cmderr.AsUsage(err)
			}
			k8s.Hold(cmd.Context(), wait)
			// A pod that is evicted during its check has scratch data, and its volume may outlive the claim.
			_, err = runner.Clean(context.WithoutCancel(cmd.Context()), manifest.DataDir, func(volume.Leftover) {})
			return err
		},
	}
}
