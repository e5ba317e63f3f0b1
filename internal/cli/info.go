package cli

import (
	"github.com/spf13/cobra"

	"storebench/internal/doctor/machine"
	"storebench/internal/engine/sysinfo"
)

func newInfo() *cobra.Command {
	out := outputs{private: true, activity: "looking at the volume and the machine"}
	var verbose bool
	cmd := &cobra.Command{
		Use:   "info DIR",
		Short: "Tell what a volume and its machine are made of, and what JetStream suffers from",
		Long: `Look at the volume of DIR and at the machine, and show what is bad for JetStream, why, the
source, and what to change. It looks at the mount and file system, the devices below it, free
space, limits of the container and how often they were reached, pressure, dirty pages, the
kernel's messages, the health of the disk (smartctl), the clock, and the nats-server
processes with their stores.

It writes nothing and needs no server. One small read past the page cache shows whether the
volume answers at all; one that gives no sign of life for 8 s is a problem at level fail. It
lists what it could not look at, and how to make that possible.

Exit codes: 0 no problem at level fail, 3 one at level fail (with --fail-on warn also a
warning), 4 the inspection did not finish; 1 the tool failed, 2 usage, 130 Ctrl-C.`,
		Example: `  storebench info /var/lib/nats
  storebench info /var/lib/nats --verbose
  storebench info /data -o markdown=info.md -o json=info.json
  kubectl cp storebench nats-0:/tmp/storebench -c nats
  kubectl exec nats-0 -c nats -- /tmp/storebench info /data`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return usagef("DIR is empty: name a directory on the volume")
			}
			if err := out.check(cmd.Context()); err != nil {
				return err
			}
			on, around, err := sysinfo.Collect(cmd.Context(), args[0])
			if cmd.Context().Err() != nil {
				return codeError(exitInterrupted)
			}
			if err != nil {
				return err
			}
			e := machine.Examine(on, around)
			e.Verbose = verbose
			return out.diagnose(cmd, e, e.Status)
		},
	}
	out.addTo(cmd, pageFormats)
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "also show what is fine")
	out.addFailOn(cmd)
	return cmd
}
