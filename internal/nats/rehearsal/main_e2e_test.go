//go:build e2e && linux

package rehearsal

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/nats/natsfs"
	"storebench/internal/testutil/volumetest"
)

// rehearser is the role of a process that rehearses on the store and with the configuration in its arguments. It
// writes each sign of life as a line, and then the report.
const rehearser = "rehearse"

// linked is the nats-server linked into this program.
var linked = Server{Version: natsfs.TestedVersion}

// TestMain makes this test binary five programs: the helper of a volume, the first process of a view, the linked
// nats-server, one that rehearses, and the tests.
func TestMain(m *testing.M) {
	faultfs.ServeIfChild()
	role := append(os.Args[1:], "", "", "")
	var err error
	switch {
	case role[0] == rehearser:
		err = rehearseAlone(role[1], role[2])
	case role[0] != Command:
		os.Exit(volumetest.Run(m.Run))
	case role[1] != "":
		err = natsfs.RunProgram(role[1])
	default:
		err = Serve(os.Stdin, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func rehearseAlone(store, config string) error {
	opts := Options{Server: linked, Config: config, Memory: 1 << 30, Time: time.Minute}
	report, err := Run(context.Background(), store, opts, func(progress string) { fmt.Println(progress) })
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(report)
}
