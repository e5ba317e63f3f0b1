package cli

import (
	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/k8s/k8scmd"
	"storebench/internal/profiles"
)

// podCheck lets the command k8s parse the flags of check, which its pods run.
type podCheck struct{ flags checkFlags }

func newPodCheck() k8scmd.Check { return new(podCheck) }

func (c *podCheck) Command() *cobra.Command   { return c.flags.command() }
func (c *podCheck) Labels() map[string]string { return c.flags.labels }

func (c *podCheck) Request(cmd *cobra.Command, profile *profiles.Profile, dir string) (engine.Request, error) {
	c.flags.loadedProfile = profile
	const forCluster = false // a pod checks its own volume
	return c.flags.checkRequest(cmd, []string{dir}, forCluster)
}

func (c *podCheck) RequestTogether(cmd *cobra.Command, profile *profiles.Profile, volumes []runner.Location) (engine.Request, error) {
	c.flags.loadedProfile = profile
	return c.flags.volumesRequest(cmd, volumes)
}
