package cli

import (
	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/profiles/workload"
	"storebench/internal/text/cmderr"
)

// requestForAddresses returns the request for a check of the volumes in args.
func (f *checkFlags) requestForAddresses(cmd *cobra.Command, args []string) (req engine.Request, _ error) {
	if len(args) > workload.MaxServers {
		return req, cmderr.Usagef("%d volumes are more than the limit of %d", len(args), workload.MaxServers)
	}
	if f.rehearse {
		f.ssh.server = f.natsServer
	}
	volumes, err := f.ssh.parseVolumes(cmd, args, f.out.Quiet)
	if err != nil {
		return req, err
	}
	if err := command.RejectLoginFlags(cmd, "creds"); err != nil {
		return req, err
	}
	return f.volumesRequest(cmd, volumes)
}

// volumesRequest returns the request for a check of a volume for each server. It contacts their hosts, whose CPUs and
// memory take the place of this machine's in the defaults of the workload.
func (f *checkFlags) volumesRequest(cmd *cobra.Command, volumes []runner.Location) (req engine.Request, err error) {
	for _, v := range volumes {
		if v.IsRemote() && f.natsServer != "" && f.ssh.server == "" {
			return req, cmderr.Usagef("--nats-server names a file of this machine: for other hosts, use --server-version or --rehearse")
		}
	}
	if len(volumes) > 1 {
		if f.servers != 0 && f.servers != len(volumes) {
			return req, cmderr.Usagef("--servers %d needs a volume for each server, and not %d", f.servers, len(volumes))
		}
		f.volumes = len(volumes)
	}
	if f.ssh.server != "" { // no other file may be copied
		if _, err := findServer(cmd.Context(), f.ssh.server); err != nil {
			return req, err
		}
	}
	weakest, err := runner.WeakestHost(cmd.Context(), volumes)
	if cmd.Context().Err() != nil {
		return req, command.CodeError(command.ExitInterrupted)
	}
	if err != nil {
		return req, err
	}
	f.host = &weakest
	const forCluster = false
	req, err = f.checkRequest(cmd, []string{"."}, forCluster)
	req.Dir = ""
	req.Volumes = volumes
	return req, err
}
