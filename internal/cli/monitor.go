package cli

import (
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/exporter"
	"storebench/internal/nats/monitor"
	"storebench/results/measure"
)

// These bounds keep the canary's load negligible.
const (
	minCanaryInterval = 100 * time.Millisecond
	maxCanarySize     = measure.Size(1 << 20)
)

func newMonitor() *cobra.Command {
	size, reserve := measure.Size(4<<10), measure.Size(64<<20)
	o, server := exporter.Options{}, ""
	cmd := &cobra.Command{
		Use:   "monitor DIR",
		Short: "Keep watch on a volume: a small write a second, as metrics for Prometheus",
		Long: `Write a few KiB durably at a fixed rate, beside a live store or not, and serve how long
that took as metrics, with what the machine saw meanwhile: free space, the device, pressure
(PSI), CPU throttling and, of the nats-server on the volume, what it logs (--log) and how long
it waits for I/O slots (--monitor). It runs until Ctrl-C or SIGTERM, and removes its scratch
directory then.

While the volume hangs the metrics are served all the same: storebench_canary_age_seconds
grows. /healthz answers 200 while durable writes end, and 503 with the reason when none did
for 10 s. deploy/ has alert rules and a Grafana dashboard.

Exit codes: 0 ended by the user, 1 the scratch directory could not be removed or the tool
failed, 2 usage.`,
		Example: `  storebench monitor /var/lib/nats
  storebench monitor /var/lib/nats --log /var/log/nats/nats.log --monitor http://127.0.0.1:8222
  storebench monitor /data --listen :9420 --every 5s
  curl -s http://127.0.0.1:9420/metrics | grep storebench_canary`,
		SuggestFor: []string{"exporter", "serve"},
		Args:       cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c := &o.Canary
			switch {
			case c.Interval < minCanaryInterval:
				return usagef("--every %v: the shortest is %v, more often would be a load", c.Interval, minCanaryInterval)
			case size <= 0 || size > maxCanarySize:
				return usagef("--size %s: it takes up to %s, more would be a load", size.Human(), maxCanarySize.Human())
			case reserve < 0:
				return usagef("--min-free %s: it takes a size such as 64MiB", reserve.Human())
			}
			c.Dir, c.Size, c.Reserve, c.Version = args[0], int64(size), int64(reserve), tool().Version
			o.Stderr = cmd.ErrOrStderr()
			if server != "" {
				var err error
				if o.Server, err = monitor.At(server); err != nil {
					return usagef("--monitor: %w", err)
				}
			}
			return exporter.Run(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Listen, "listen", "127.0.0.1:9420", "where to serve the metrics; :9420 for other machines too")
	flags.DurationVar(&o.Canary.Interval, "every", time.Second, "how often to write")
	flags.TextVar(&size, "size", size, "how much to write each time, into the same file")
	flags.TextVar(&reserve, "min-free", reserve, "write nothing while the volume has less room than that")
	flags.StringVar(&o.Log, "log", "", "the file that the nats-server on the volume logs to: its lines are counted by kind")
	flags.StringVar(&server, "monitor", "", "the monitoring port of the nats-server on the volume, such as http://127.0.0.1:8222: its waits for I/O slots are metrics then")
	return cmd
}
