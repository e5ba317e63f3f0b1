package truth

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/natscluster"
	"storebench/internal/slowvolume/slowtest"
)

// The clients here share no code with the probes: these are what is tested.

// realRate is how many messages a second a cluster acknowledges in two minutes to publishers that never pause,
// and p99 of their waits in seconds. One server leads all streams.
func realRate(t *testing.T, w workload) [2]float64 {
	const warmup, lasts = 10 * time.Second, 2 * time.Minute
	js := w.cluster(t, [natscluster.Size]string{w.volume(t).Path(), w.volume(t).Path(), w.volume(t).Path()})
	from, message := time.Now().Add(warmup), w.message()
	waits := make([][]float64, publishers)
	var all sync.WaitGroup
	for i := range waits {
		all.Go(func() {
			for sent := time.Now(); sent.Sub(from) < lasts; sent = time.Now() {
				if _, err := js.Publish(t.Context(), w.stream(i), message); err == nil && sent.After(from) {
					waits[i] = append(waits[i], time.Since(sent).Seconds())
				}
			}
		})
	}
	all.Wait()
	sorted := slices.Sorted(slices.Values(slices.Concat(waits...)))
	if len(sorted) == 0 {
		t.Fatal("nothing was acknowledged")
	}
	t.Logf("p50 %.3f s, p90 %.3f s, the longest %.3f s", sorted[len(sorted)/2], sorted[len(sorted)*9/10], sorted[len(sorted)-1])
	return [2]float64{float64(len(sorted)) / lasts.Seconds(), sorted[len(sorted)*99/100]}
}

// realNeeds is what the device below a server writes a second, in requests and MB, over whole sync
// intervals. Every consumer reads and acknowledges. The other two servers store in memory.
func realNeeds(t *testing.T, w workload) [2]float64 {
	warmup, lasts := 45*time.Second, 4*time.Minute // the kernel begins to write after 30 s
	if w.sync == "always" {
		warmup, lasts = 10*time.Second, 2*time.Minute
	}
	if after, _ := os.ReadFile("/proc/sys/vm/dirty_expire_centisecs"); w.sync == "default" && string(after) != "3000\n" {
		t.Fatal("the need is told for a kernel with Linux's defaults: sysctl vm.dirty_expire_centisecs=3000")
	}
	volume := w.volume(t)
	c := w.clients(t, volume.Path())
	c.publish(t, warmup)
	before := written(t, volume.Device())
	c.publish(t, warmup+lasts)
	after := written(t, volume.Device())
	if due := c.sent * w.consumers / w.streams; c.read.Load() < int64(due)*98/100 {
		t.Fatalf("the cluster did not keep up: %d of %d messages were read", c.read.Load(), due)
	}
	return [2]float64{(after[0] - before[0]) / lasts.Seconds(), (after[1] - before[1]) / lasts.Seconds()}
}

// realWaits are the median and the longest of the waits of publishers, in seconds, over a time with a periodic sync in it. The
// volume has its fault once the streams and consumers are there.
func realWaits(t *testing.T, w workload) [2]float64 {
	const lasts = 150 * time.Second
	healthy := w
	healthy.fault = ""
	volume := healthy.volume(t)
	c := w.clients(t, volume.Path())
	must(t, volume.SetFaults(slowtest.Faults(t, w.fault)...))
	defer func() { must(t, volume.SetFaults()) }()
	c.publish(t, lasts)
	c.answered.Wait()
	slices.Sort(c.waits)
	t.Logf("p99 %.3f s", c.waits[len(c.waits)*99/100])
	return [2]float64{c.waits[len(c.waits)/2], c.waits[len(c.waits)-1]}
}

// clients publish at the rate of a workload, and its consumers read and acknowledge.
type clients struct {
	workload
	js    jetstream.JetStream
	began time.Time
	sent  int
	read  atomic.Int64

	answered sync.WaitGroup
	mu       sync.Mutex
	waits    []float64 // seconds from when a message was due to its answer, or until it was given up
}

// clients are those of a cluster whose first server stores in a directory, and the others in memory.
func (w workload) clients(t *testing.T, store string) *clients {
	c := &clients{workload: w, js: w.cluster(t, [natscluster.Size]string{store, memoryDir(t), memoryDir(t)})}
	for i := range w.consumers {
		consumer, err := c.js.CreateConsumer(t.Context(), w.stream(i), jetstream.ConsumerConfig{Durable: fmt.Sprint("C", i)})
		must(t, err)
		reading, err := consumer.Consume(func(m jetstream.Msg) {
			if m.Ack() == nil {
				c.read.Add(1)
			}
		})
		must(t, err)
		t.Cleanup(reading.Stop)
	}
	t.Cleanup(c.answered.Wait)
	c.began = time.Now()
	return c
}

// publish sends each message when it is due, until so long after the first.
func (c *clients) publish(t *testing.T, until time.Duration) {
	for message := c.message(); c.sent < c.rate*int(until.Seconds()); c.sent++ {
		due, subject := c.began.Add(time.Duration(c.sent)*time.Second/time.Duration(c.rate)), c.stream(c.sent)
		time.Sleep(time.Until(due))
		c.answered.Go(func() {
			_, err := c.js.Publish(t.Context(), subject, message)
			wait := time.Since(due)
			if err != nil {
				wait = max(wait, timeout)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.waits = append(c.waits, wait.Seconds())
		})
	}
}

// timeout is after how long a client gives up.
const timeout = 30 * time.Second

// written are the requests and MB that a device has written (Documentation/block/stat.rst of Linux).
func written(t *testing.T, device string) [2]float64 {
	text, err := os.ReadFile(filepath.Join("/sys/block", filepath.Base(device), "stat"))
	must(t, err)
	field := func(i int) float64 {
		x, err := strconv.ParseFloat(strings.Fields(string(text))[i], 64)
		must(t, err)
		return x
	}
	return [2]float64{field(4), field(6) * 512 / 1e6}
}

// cluster starts three servers, and makes the streams with their leaders on the first.
func (w workload) cluster(t *testing.T, stores [natscluster.Size]string) jetstream.JetStream {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, err := natscluster.Start(ctx, natscluster.Options{Stores: stores, SyncAlways: w.sync == "always"})
	must(t, err)
	t.Cleanup(func() { must(t, c.Close(context.Background())) })
	_, err = c.WaitFormed(ctx)
	must(t, err)
	nc, err := c.Connect(1, false)
	must(t, err)
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(timeout))
	must(t, err)
	for i := range w.streams {
		config := jetstream.StreamConfig{Name: w.stream(i), Replicas: w.replicas}
		if w.replicas == 1 {
			config.Placement = &jetstream.Placement{Tags: []string{c.Node(0).Name}}
		}
		programtest.WaitFor(t, "a stream", time.Minute, func() bool {
			_, err := js.CreateStream(ctx, config)
			return err == nil
		})
		if w.replicas > 1 {
			must(t, c.LeadStream(ctx, nc, config.Name, 0))
		}
	}
	return js
}

// stream is the name and subject of the one whose turn it is.
func (w workload) stream(turn int) string { return fmt.Sprint("S", turn%w.streams) }

// message compresses to half of its size.
func (w workload) message() []byte {
	message := make([]byte, w.size)
	_, _ = rand.Read(message[:w.size/2]) // it never fails
	return message
}

func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "workload-")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
