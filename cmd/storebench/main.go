// Command storebench benchmarks a volume with nats-server's filestore code and reports
// whether it can sustain a JetStream workload.
package main

import (
	"os"

	"storebench/internal/cli"
)

func main() { os.Exit(cli.Main()) }
