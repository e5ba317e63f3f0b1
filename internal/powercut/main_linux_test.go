package powercut

import (
	"context"
	"fmt"
	"os"
	"testing"

	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
)

// writeDir makes a process of this test binary a writer in the directory that it names, until it is
// killed.
const writeDir = "STOREBENCH_TEST_WRITE_DIR"

func TestMain(m *testing.M) {
	slowvolume.ServeIfChild()
	if dir := os.Getenv(writeDir); dir != "" {
		err := Write(context.Background(), Task{Dir: dir, Version: "test", SyncInterval: DefaultSyncInterval}, func(l Line) {
			text, err := l.Encode()
			if err == nil {
				_, err = os.Stdout.Write(text)
			}
			if err != nil {
				panic(err)
			}
		})
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if file := os.Getenv(serverConfig); file != "" {
		if err := serve(file); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(slowtest.Run(m.Run))
}
