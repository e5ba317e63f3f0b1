// Package exporter runs a canary on a volume and serves its results, and the host's, as Prometheus
// metrics. Only a worker process touches the volume, so the metrics stay available while it hangs.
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
	"storebench/internal/monitor/watch"
	"storebench/internal/nats/monitor"
	"storebench/internal/page/html"
)

// Options configures Run.
type Options struct {
	Canary watch.Canary
	Listen string          // address for HTTP
	Log    string          // nats-server's log file; optional
	Server *monitor.Server // nats-server's monitoring endpoint; optional
	Stderr io.Writer
}

// unreadyTimeout is how long the volume may go without a durable write before it is not ready. A Raft
// leader loses its quorum after that time (lostQuorumInterval in nats-server's raft.go).
const unreadyTimeout = 10 * time.Second

// Run serves metrics until ctx ends, even if the volume fails. It returns a usage error if it cannot
// listen.
func Run(ctx context.Context, o Options) error {
	listener, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return cmderr.Usagef("--listen %s: %w", o.Listen, err)
	}
	log := &logger{out: o.Stderr}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	labeled := prometheus.WrapRegistererWith(prometheus.Labels{"path": o.Canary.Dir}, registry)
	host := newHostCollector(labeled)
	canary := newCanary(labeled, o.Canary, host, log)
	log.printf("%s: writing and syncing %d bytes every %v; serving metrics on http://%s/metrics", o.Canary.Dir, o.Canary.Size, o.Canary.Interval, listener.Addr())

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return watch.Volume(ctx, o.Canary, canary.observe) })
	g.Go(func() error { return canary.logReadiness(ctx) })
	if o.Log != "" {
		events := newLogCollector(labeled, o.Log, log)
		g.Go(func() error { return watch.Log(ctx, o.Log, events.count, events.logError) })
	}
	if o.Server != nil {
		g.Go(func() error { return newSemaphoreCollector(labeled, o.Server, log).watch(ctx) })
	}
	g.Go(func() error { return serve(ctx, listener, handler(registry, host, canary)) })
	return g.Wait()
}

// handler serves /metrics and /healthz.
func handler(registry *prometheus.Registry, host *hostCollector, canary *canary) http.Handler {
	metrics := promhttp.HandlerFor(registry, promhttp.HandlerOpts{EnableOpenMetrics: true})
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		host.sample()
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
		fmt.Fprintln(w, "storebench monitor: /metrics for Prometheus, /healthz for volume health")
	})
	return mux
}

// serve runs an HTTP server until ctx ends.
func serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve metrics: %w", err)
	}
	return nil
}

// logger writes timestamped, escaped lines.
type logger struct {
	mu  sync.Mutex
	out io.Writer
}

func (l *logger) printf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.out, "%s %s\n", time.Now().UTC().Format(time.RFC3339), html.EscapeTerminal(fmt.Sprintf(format, args...)))
}

// errorOnce logs err unless its text equals *last, and stores the text there.
func (l *logger) errorOnce(last *string, subject string, err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text != *last && text != "" {
		l.printf("%s: %s", subject, text)
	}
	*last = text
}
