//go:build linux

package main

// This file runs the servers of a layoutCase. Unlike those of testcluster, each has its own tags and limits, and some
// join later.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
)

// serverDump is the saved /jsz of a server.
type serverDump struct {
	path    string
	streams []string
}

// layoutStream is a stream of a layoutGroup.
type layoutStream struct {
	layoutGroup
	name   string
	number int // in its group
}

// streams returns the streams of c in the order of their creation.
func (c layoutCase) streams() (streams []layoutStream) {
	for i, g := range c.groups {
		for n := range g.count {
			streams = append(streams, layoutStream{g, fmt.Sprintf("G%d_%d", i, n), n})
		}
	}
	if c.rotation {
		slices.SortStableFunc(streams, func(a, b layoutStream) int { return a.number - b.number })
	}
	return streams
}

func serverConfigPath(dir string, server int) string {
	return filepath.Join(dir, serverName(server)+".conf")
}

func definitionsDir(dir string) string { return filepath.Join(dir, "definitions") }

// layoutCluster is a layoutCase with its running servers.
type layoutCluster struct {
	layoutCase
	dir        string
	natsServer string
	addresses  []serverAddresses
	running    []process
}

type serverAddresses struct{ client, monitor, route string }

// freeAddresses returns n distinct unused addresses on the loopback interface.
func freeAddresses(n int) (addresses []string, _ error) {
	for range n {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer listener.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses, nil
}

// observeLayout creates the streams of c on real servers. It leaves their definitions, and each server's configuration
// and dump, in dir.
func (e *placementExperiment) observeLayout(ctx context.Context, dir string, c layoutCase) (dumps []serverDump, err error) {
	cluster := &layoutCluster{layoutCase: c, dir: dir}
	defer closeInto(&err, cluster)
	cluster.natsServer, err = e.natsServerPath(ctx)
	if err != nil {
		return nil, err
	}
	free, err := freeAddresses(3 * len(c.tags))
	if err != nil {
		return nil, err
	}
	for a := range slices.Chunk(free, 3) {
		cluster.addresses = append(cluster.addresses, serverAddresses{client: a[0], monitor: a[1], route: a[2]})
	}
	if err := os.Mkdir(definitionsDir(dir), 0o700); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	for _, phase := range []struct {
		servers int
		late    bool
	}{{len(c.tags) - c.added, false}, {len(c.tags), true}} {
		if err := cluster.growTo(ctx, phase.servers); err != nil {
			return nil, err
		}
		if err := cluster.createStreams(ctx, phase.late); err != nil {
			return nil, err
		}
	}
	if err := sleep(ctx, afterEachReport); err != nil { // until the followers have their streams and consumers
		return nil, err
	}
	for i := range c.tags {
		d, err := cluster.dump(ctx, i)
		if err != nil {
			return nil, err
		}
		dumps = append(dumps, d)
	}
	return dumps, nil
}

// Close kills the servers.
func (c *layoutCluster) Close() (err error) {
	for _, p := range c.running {
		err = errors.Join(err, p.Close())
	}
	return err
}

// config returns the nats.conf of a server in a cluster of some size. With fewer routes than that, added servers could
// elect a leader among themselves.
func (c *layoutCluster) config(server, size int) []byte {
	var routes []string
	for _, a := range c.addresses[:size] {
		routes = append(routes, strconv.Quote("nats://"+a.route))
	}
	const ample = 1 << 46
	limit := int64(cmp.Or(c.maxFileStore, ample))
	if c.unequalLimits {
		limit += int64(server) * 4096
	}
	var uniqueTag string
	if c.uniqueTag {
		uniqueTag = `, unique_tag: "az:"`
	}
	own := c.addresses[server]
	return fmt.Appendf(nil, `server_name: %q
server_tags: [%q]
listen: %q
http: %q
cluster { name: layout, listen: %q, routes: [%s] }
jetstream { store_dir: %q, max_file_store: %d%s }
`, serverName(server), c.tags[server], own.client, own.monitor, own.route, strings.Join(routes, ", "),
		filepath.Join(c.dir, serverName(server)), limit, uniqueTag)
}

// growTo starts servers until a number of them run, and waits until all know of each other.
func (c *layoutCluster) growTo(ctx context.Context, servers int) error {
	if len(c.running) == servers {
		return nil
	}
	for i := len(c.running); i < servers; i++ {
		path := serverConfigPath(c.dir, i)
		if err := os.WriteFile(path, c.config(i, servers), 0o600); err != nil {
			return err
		}
		cmd := command(context.WithoutCancel(ctx), c.natsServer, "-c", path)
		if err := cmd.Start(); err != nil {
			return err
		}
		c.running = append(c.running, process{cmd})
	}
	var last monitor.Meta
	for i := 0; i < servers; {
		jsz, _, err := c.jsz(ctx, i)
		if jsz.Meta != nil {
			last = *jsz.Meta
		}
		if err == nil && jsz.Meta != nil && jsz.Meta.Leader != "" && jsz.Meta.Size >= servers {
			i++
		} else if waitErr := sleep(ctx, 200*time.Millisecond); waitErr != nil {
			return fmt.Errorf("%s has not joined the cluster (%+v): %w", serverName(i), last, waitErr)
		}
	}
	return sleep(ctx, afterEachReport) // until each has reported its free space
}

// createStreams creates the streams that are late, or the others, each with its consumers.
func (c *layoutCluster) createStreams(ctx context.Context, late bool) error {
	nc, err := nats.Connect(c.addresses[0].client)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	for _, s := range c.streams() {
		if s.late != late {
			continue
		}
		if err := c.createStream(ctx, js, s); err != nil {
			return fmt.Errorf("stream %s: %w", s.name, err)
		}
		if err := sleep(ctx, c.pause); err != nil {
			return err
		}
	}
	return nil
}

// createStream creates a stream and its consumers, and saves their definitions.
func (c *layoutCluster) createStream(ctx context.Context, js jetstream.JetStream, s layoutStream) error {
	config := jetstream.StreamConfig{Name: s.name, Replicas: s.replicas, MaxBytes: int64(s.maxBytes), MaxAge: s.maxAge}
	if s.tag != "" {
		config.Placement = &jetstream.Placement{Tags: []string{s.tag}}
	}
	err := jsload.Retry(ctx, func(ctx context.Context) error {
		_, err := js.CreateStream(ctx, config)
		return err
	})
	err = cmp.Or(err, c.saveDefinition(s.name, config))
	for i := 0; i < s.consumers && err == nil; i++ {
		consumer := jetstream.ConsumerConfig{Durable: fmt.Sprint("C", i)}
		err = jsload.Retry(ctx, func(ctx context.Context) error {
			_, err := js.CreateConsumer(ctx, s.name, consumer)
			return err
		})
		err = cmp.Or(err, c.saveDefinition(s.name+consumer.Durable, map[string]any{"stream_name": s.name, "config": consumer}))
	}
	return err
}

func (c *layoutCluster) saveDefinition(name string, definition any) error {
	data, err := json.Marshal(definition)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(definitionsDir(c.dir), name+".json"), data, 0o600)
}

// jsz returns what a server holds, parsed and as it was sent.
func (c *layoutCluster) jsz(ctx context.Context, server int) (jsz monitor.Jsz, data []byte, err error) {
	u := &url.URL{
		Scheme: "http", Host: c.addresses[server].monitor, Path: "/jsz",
		RawQuery: "accounts=true&streams=true&consumers=true&config=true",
	}
	err = monitor.Fetch(ctx, u, func(response io.Reader) error {
		data, err = io.ReadAll(response)
		return err
	})
	if err != nil {
		return jsz, nil, err
	}
	err = json.Unmarshal(data, &jsz)
	return jsz, data, err
}

func (c *layoutCluster) dump(ctx context.Context, server int) (serverDump, error) {
	jsz, data, err := c.jsz(ctx, server)
	if err != nil {
		return serverDump{}, err
	}
	d := serverDump{path: filepath.Join(c.dir, serverName(server)+".json")}
	for _, account := range jsz.Accounts {
		for _, s := range account.Streams {
			d.streams = append(d.streams, s.Name)
		}
	}
	return d, os.WriteFile(d.path, data, 0o600)
}
