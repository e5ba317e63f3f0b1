// Package exporter keeps a canary on a volume for as long as it lives, and serves what it
// and the machine see as metrics. This process makes no system call on the volume: that
// does a worker of the engine, so the metrics answer while the volume hangs.
package exporter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/errgroup"

	"storebench/internal/cmderr"
	"storebench/internal/engine/watch"
	"storebench/internal/nats/monitor"
	"storebench/internal/page/html"
)

// Options say what is watched, and where that is served.
type Options struct {
	Canary watch.Canary
	Listen string          // address for HTTP
	Log    string          // the file that the nats-server on the volume logs to; empty without one
	Server *monitor.Server // the nats-server on the volume; nil without one
	Say    io.Writer
}

// Unready is how long no durable write may end before the volume counts as one that does
// not answer: after so long a Raft leader has lost its quorum (lostQuorumInterval in
// nats-server's raft.go).
const Unready = 10 * time.Second

// Run watches until ctx ends, whatever the volume does. A usage error says that it
// could not begin as it was asked to.
func Run(ctx context.Context, o Options) error {
	listener, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return cmderr.Usagef("--listen %s: %w", o.Listen, err)
	}
	speaker := &speaker{out: o.Say}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	ours := prometheus.WrapRegistererWith(prometheus.Labels{"path": o.Canary.Dir}, registry)
	machine := newMachine(ours)
	canary := newCanary(ours, o.Canary, machine, speaker)
	speaker.say("%s: a durable write of %d bytes every %v; metrics on http://%s/metrics", o.Canary.Dir, o.Canary.Size, o.Canary.Every, listener.Addr())

	work, ctx := errgroup.WithContext(ctx)
	work.Go(func() error { return watch.Volume(ctx, o.Canary, canary.beat) })
	work.Go(func() error { return canary.tellReadiness(ctx) })
	if o.Log != "" {
		events := newEvents(ours, o.Log, speaker)
		work.Go(func() error { return watch.Log(ctx, o.Log, events.count, events.failed) })
	}
	if o.Server != nil {
		work.Go(func() error { return newSlots(ours, o.Server, speaker).watch(ctx) })
	}
	work.Go(func() error { return serve(ctx, listener, handler(registry, machine, canary)) })
	return work.Wait()
}

// handler serves the metrics, and on /healthz whether the volume answers.
func handler(registry *prometheus.Registry, machine *machine, canary *canary) http.Handler {
	metrics := promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true})
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		machine.look()
		metrics.ServeHTTP(w, r)
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if err := canary.ready(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "storebench monitor: /metrics for Prometheus, /healthz says whether the volume answers")
	})
	return mux
}

// serve answers until ctx ends.
func serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the metrics: %w", err)
	}
	return nil
}

// speaker tells a person what has changed, a line each.
type speaker struct {
	mu  sync.Mutex
	out io.Writer
}

func (s *speaker) say(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.out, "%s %s\n", time.Now().UTC().Format(time.RFC3339), html.Visible(fmt.Sprintf(format, args...)))
}

// change tells of an error where it is another one than *last, and keeps it there.
func (s *speaker) change(last *string, about string, err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text != *last && text != "" {
		s.say("%s: %s", about, text)
	}
	*last = text
}
