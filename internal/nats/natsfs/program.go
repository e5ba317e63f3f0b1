package natsfs

import (
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
)

// RunProgram is the nats-server linked into this program as its own program is: it takes its
// configuration from a file, logs to stderr, ends well at SIGTERM, and ends the process when it
// cannot start. It returns after a clean stop.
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
