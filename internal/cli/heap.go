package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/cmderr"
	"storebench/internal/doctor"
	"storebench/internal/doctor/servers"
	"storebench/internal/input"
	"storebench/internal/nats/heap"
	"storebench/internal/nats/monitor"
	"storebench/results/measure"
)

// fetchTimeout bounds a request to a server, which may be hung.
const fetchTimeout = 30 * time.Second

func newHeap() *cobra.Command {
	var out outputs
	var rss, port string
	var collect bool
	cmd := &cobra.Command{
		Use:   "heap FILE | URL",
		Short: "Show what a nats-server's memory is used for",
		Long: `Read a heap profile of nats-server 2.10 to 2.15 and sort its bytes in use by what they
are for: the buffers of a catch-up, the consumers' blocks and messages, send buffers,
Raft's entries and logs. FILE is what 'nats server request profile heap' or the profiling
port gave; URL is the profiling port itself (prof_port in nats.conf), which also shows how
much memory was freed but not returned to the system. With the resident memory, from --rss
or --monitor, it also shows how much of that is not in the profile.

A profile shows what was in use at the last garbage collection. Taking one costs the server
some milliseconds; --gc collects garbage first, which can cost seconds of CPU time.

Exit codes: 0 done, 1 the server did not answer or the tool failed, 2 usage, or no heap
profile of a nats-server.`,
		Example: `  storebench heap heap.pb.gz --rss 77GB
  storebench heap http://127.0.0.1:65432 --monitor http://127.0.0.1:8222
  storebench heap heap.pb.gz -o text -o html=heap.html`,
		SuggestFor: []string{"memory", "pprof"},
		Args:       cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			h := &servers.Heap{}
			if rss != "" && port != "" {
				return usagef("--rss and --monitor are two ways to say the resident memory: give one")
			}
			if rss != "" {
				var size measure.Size
				if err := size.UnmarshalText([]byte(rss)); err != nil || size <= 0 {
					return usagef("--rss %q: it takes a size such as 77GB or 512MiB", rss)
				}
				h.Resident = int64(size)
			}
			var server *monitor.Server
			if port != "" {
				var err error
				if server, err = monitor.At(port); err != nil {
					return usagef("--monitor: %w", err)
				}
			}
			if err := out.check(cmd.Context()); err != nil {
				return err
			}
			return showHeap(cmd, &out, h, args[0], collect, server)
		},
	}
	out.addTo(cmd, pageFormats)
	f := cmd.Flags()
	f.StringVar(&rss, "rss", "", "the server's resident memory at that time, such as 77GB")
	f.StringVar(&port, "monitor", "", "the server's monitoring port, such as http://127.0.0.1:8222, for its resident memory and version")
	f.BoolVar(&collect, "gc", false, "of a URL: have the server collect garbage first")
	return cmd
}

// showHeap reads a profile into h, with what a server says of itself where there is one, and shows it.
func showHeap(cmd *cobra.Command, out *outputs, h *servers.Heap, name string, collect bool, server *monitor.Server) error {
	err := cmderr.Interruptible(cmd.Context(), func() error {
		err := readHeap(cmd.Context(), h, name, collect)
		if err == nil && server != nil {
			err = fetchVarz(cmd.Context(), h, server)
		}
		return err
	})
	if err != nil {
		return err
	}
	h.Parts = h.Profile.Resident(h.Resident, h.Stats)
	return out.write(cmd.Context(), cmd.OutOrStdout(), pageRenderer(h))
}

// readHeap reads a profile from a file or a server.
func readHeap(ctx context.Context, h *servers.Heap, name string, collect bool) error {
	if at, ok := doctor.ServerURL(name); ok {
		return fetchHeap(ctx, h, at, collect)
	}
	if collect {
		return usagef("--gc is of a server: give its profiling port in place of %s", name)
	}
	f, err := input.Open(ctx, name, "profile")
	if err != nil {
		return err
	}
	defer f.Close()
	if h.Profile, err = heap.Read(f); err != nil {
		return heapError(name, err)
	}
	return nil
}

func heapError(name string, err error) error {
	if errors.Is(err, heap.ErrNotHeap) {
		return usagef("%s: %w", name, err)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// fetchHeap takes the profile from a profiling port, and the runtime's figures with it.
func fetchHeap(ctx context.Context, h *servers.Heap, at *url.URL, collect bool) error {
	if at.Path == "" || at.Path == "/" {
		at.Path = "/debug/pprof/heap"
	}
	query := at.Query()
	query.Del("debug") // as text it has no stacks that can be sorted
	if collect {
		query.Set("gc", "1")
	}
	at.RawQuery = query.Encode()
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	err := monitor.Fetch(ctx, at, func(body io.Reader) (err error) {
		if h.Profile, err = heap.Read(body); err != nil {
			return heapError(at.Host, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	query.Del("gc")
	query.Set("debug", "1")
	at.RawQuery = query.Encode()
	err = monitor.Fetch(ctx, at, func(body io.Reader) error {
		if stats, found := heap.ReadStats(body); found {
			h.Stats = &stats
		}
		return nil
	})
	if err != nil { // the profile is there all the same
		fmt.Fprintf(os.Stderr, "storebench: the runtime's own figures are missing: %s\n", errorText(err))
	}
	return nil
}

// fetchVarz asks a monitoring port for the resident memory and the version.
func fetchVarz(ctx context.Context, h *servers.Heap, server *monitor.Server) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	varz, err := server.Varz(ctx)
	if err != nil {
		return err
	}
	h.Version, h.Resident = varz.Version, varz.Memory
	return nil
}
