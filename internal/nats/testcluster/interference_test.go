package testcluster

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestDetectInterference(t *testing.T) {
	for name, test := range map[string]struct {
		down, stopped time.Duration // in each second
		want          error
	}{
		"no interference":                {},
		"short pauses do not accumulate": {down: 200 * time.Millisecond, stopped: 200 * time.Millisecond},
		"loopback down":                  {down: 900 * time.Millisecond, want: errLoopbackStalled},
		"server stopped":                 {stopped: 900 * time.Millisecond, want: errServerStopped},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			launched := time.Now()
			client, in := net.Pipe()
			out, server := net.Pipe()
			go func() {
				for err := error(nil); err == nil; {
					_, err = io.CopyN(io.Discard, in, 1)
					if err == nil {
						time.Sleep(test.down - time.Since(launched)%time.Second)
						_, err = out.Write([]byte{0})
					}
				}
			}()
			if err := detectInterference(ctx, client, server, func() bool { return time.Since(launched)%time.Second < test.stopped }); err != test.want {
				t.Errorf("%s: %v, want %v", name, err, test.want)
			}
			_, _ = client.Close(), server.Close()
			time.Sleep(time.Second) // let the byte in flight arrive
		})
	}
}
