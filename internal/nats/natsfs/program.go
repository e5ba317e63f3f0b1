package natsfs

import (
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
)

// RunProgram runs the linked-in nats-server like the standalone binary: it reads a configuration
// file, logs to stderr, shuts down on SIGTERM, and exits the process if it cannot start. It returns
// after a clean shutdown.
func RunProgram(config string) error {
	if err := CheckVersion(); err != nil {
		return err
	}
	opts, err := server.ProcessConfigFile(config)
	if err != nil {
		return fmt.Errorf("read the configuration of nats-server: %w", err)
	}
	ns, err := server.NewServer(opts)
	if err != nil {
		return fmt.Errorf("make nats-server: %w", err)
	}
	ns.ConfigureLogger()
	if err := server.Run(ns); err != nil {
		return fmt.Errorf("run nats-server: %w", err)
	}
	ns.WaitForShutdown()
	return nil
}
