// Command storebench benchmarks a volume with nats-server's filestore code and reports
// whether it can sustain a JetStream workload.
package main

import (
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // CA certificates for a system without any, such as the image

	"storebench/internal/cli"
)

func main() { os.Exit(cli.Main()) }
