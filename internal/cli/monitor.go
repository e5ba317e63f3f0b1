package cli

import (
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/monitor/exporter"
	"storebench/internal/nats/monitor"
	"storebench/results/measure"
)

// These bounds keep the canary's load negligible.
const (
	minCanaryInterval = 100 * time.Millisecond
	maxCanarySize     = measure.Size(1 << 20)
)

func newMonitor() *cobra.Command {
	size, minFree := measure.Size(4<<10), measure.Size(64<<20)
	o, server := exporter.Options{}, ""
	cmd := &cobra.Command{
		Use:   "monitor DIR",
		Short: "Export a volume's fsync latency and health as Prometheus metrics",
		Long: `Write and fsync a small canary file in DIR at a fixed interval, and serve its
latency on /metrics, with free space, device statistics, pressure (PSI) and CPU
throttling. --log and --monitor add the log events and I/O semaphore waits of
the nats-server on the volume. DIR may be on a volume with a live store.

Metrics are still served while the volume hangs: storebench_canary_age_seconds
then grows. /healthz returns 200 while canary writes complete, and 503 with the
reason after 10 seconds without one. deploy/ has alert rules and a Grafana
dashboard.

It runs until Ctrl-C or SIGTERM, then removes its scratch directory.

Exit codes: 0 stopped by a signal, 1 tool error or the scratch directory could
not be removed, 2 usage.

Guide: docs/troubleshooting.md`,
		Example: `  storebench monitor /var/lib/nats
  storebench monitor /var/lib/nats --log /var/log/nats/nats.log --monitor http://127.0.0.1:8222
  storebench monitor /data --listen :9420 --interval 5s
  curl -s http://127.0.0.1:9420/metrics | grep storebench_canary`,
		SuggestFor: []string{"exporter", "serve"},
		Args:       cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c := &o.Canary
			switch {
			case c.Interval < minCanaryInterval:
				return usagef("--interval %v: expected at least %v", c.Interval, minCanaryInterval)
			case size <= 0 || size > maxCanarySize:
				return usagef("--size %s: expected a size above zero, up to %s", size.Human(), maxCanarySize.Human())
			case minFree < 0:
				return usagef("--min-free %s: expected a size such as 64MiB", minFree.Human())
			}
			c.Dir, c.Size, c.Reserve, c.Version = args[0], int64(size), int64(minFree), toolInfo().Version
			o.Stderr = cmd.ErrOrStderr()
			if server != "" {
				var err error
				if o.Server, err = monitor.NewServer(server); err != nil {
					return usagef("--monitor: %w", err)
				}
			}
			return exporter.Run(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Listen, "listen", "127.0.0.1:9420", "serve the metrics on `ADDRESS`; use :9420 for all interfaces")
	flags.DurationVar(&o.Canary.Interval, "interval", time.Second, "`TIME` between canary writes, at least 100ms")
	flags.TextVar(&size, "size", size, "`SIZE` of each canary write, at most 1MiB; the file does not grow")
	flags.TextVar(&minFree, "min-free", minFree, "pause writing while free space is below `SIZE`")
	flags.StringVar(&o.Log, "log", "", "follow the nats-server log `FILE` and count its lines by kind")
	flags.StringVar(&server, "monitor", "", "export I/O semaphore waits from the nats-server monitoring `URL`, such as http://127.0.0.1:8222")
	return cmd
}
