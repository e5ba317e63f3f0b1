package simrun

import (
	"context"
	"math"
	"strconv"
	"sync"
	"time"

	"storebench/internal/engine/runner"
	"storebench/internal/load"
	"storebench/internal/sim"
	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
)

// simulation performs rounds on a virtual disk.
type simulation struct {
	began  time.Time
	canary *probes.CanaryHandle // of the round

	mu   sync.Mutex // guards disk
	disk *sim.Disk
}

// withDisk calls f, which must not sleep, with the disk locked.
func withDisk[T any](x *simulation, f func(*sim.Disk) T) T {
	x.mu.Lock()
	defer x.mu.Unlock()
	return f(x.disk)
}

// work returns the work that the disk has done so far.
func (x *simulation) work() sim.Work {
	return withDisk(x, func(d *sim.Disk) sim.Work { return d.Total })
}

// stats returns the machine's statistics for an interval, given the disk's work before it.
func (x *simulation) stats(from, to float64, before sim.Work) measure.Context {
	return withDisk(x, func(d *sim.Disk) measure.Context { return d.Context(x.began, from, to, before) })
}

// now returns the seconds since the run began.
func (x *simulation) now() float64 { return time.Since(x.began).Seconds() }

// sleepUntil sleeps until t, rounding up.
func (x *simulation) sleepUntil(t float64) { time.Sleep(time.Duration(math.Ceil((t - x.now()) * 1e9))) }

// models simulate a round of each probe. A new probe or metric needs an entry here and in truths.
var models = map[string]func(*simulation, *step) round{
	"canary":        (*simulation).canaryAlone,
	"fsync":         (*simulation).fsync,
	"dir-sync":      (*simulation).dirSync,
	"block-write":   (*simulation).blockWrite,
	"block-sync":    (*simulation).blockSync,
	"full-state":    (*simulation).fullState,
	"last-checksum": (*simulation).lastChecksum,
	"write-iops":    (*simulation).writeIOPS,
	"recovery":      (*simulation).recovery,
	"term-vote":     (*simulation).termVote,
}

// setup is the time in seconds that a probe takes before it measures.
var setup = map[string]float64{"block-write": 0.05, "write-iops": 0.05, "block-sync": 0.15, "full-state": 0.3, "last-checksum": 0.05, "recovery": 0.3, "term-vote": 0.3}

// processStart is the time to start and stop the worker of a round.
const processStart = 150 * time.Millisecond

// step is a step of the profile with its configured probe.
type step struct {
	results.Step
	probe probes.Probe
}

// round is what a round measured.
type round struct {
	start, elapsed float64
	metrics        []measure.Measurement // without start, duration and context
	aborted        bool                  // writes were still in flight
}

// perform runs one round. It abandons the operations in flight when ctx ends.
func (x *simulation) perform(ctx context.Context, task runner.SimulatedRound) error {
	s := &step{task.Step, task.Probe}
	time.Sleep(processStart)
	canaryRounds := make(chan measure.Round, 1000) // more than any round produces
	canary := x.startCanary(task.Canary, func(r measure.Round) { canaryRounds <- r })
	x.canary = canary
	x.sleepUntil(x.now() + setup[s.Probe])
	resume := func() {}
	if canary != nil && !s.Background {
		resume = canary.Pause(s.probe.Info())
	}
	before := x.work()
	ended := make(chan round, 1)
	go func() { ended <- models[s.Probe](x, s) }()
	var r round
	for waiting := true; waiting; {
		select {
		case seen := <-canaryRounds:
			task.RecordCanary(probes.CanaryMeasurements(seen))
		case r = <-ended:
			waiting = false
		case <-ctx.Done():
			go func() { _ = canary.Stop(true) }() // its process is killed
			return context.Cause(ctx)
		}
	}
	resume()
	stats := x.stats(r.start, r.start+r.elapsed, before)
	for i := range r.metrics {
		one := &r.metrics[i].Rounds[0]
		one.Start, one.Elapsed, one.Context = x.began.Add(time.Duration(r.start*1e9)), r.elapsed, stats
	}
	s.probe.Info().Annotate(r.metrics)
	task.Record(r.metrics)
	if r.aborted {
		task.Abort()
	}
	err := canary.Stop(r.aborted)
	for len(canaryRounds) > 0 {
		task.RecordCanary(probes.CanaryMeasurements(<-canaryRounds))
	}
	if r.aborted {
		x.sleepUntil(withDisk(x, func(d *sim.Disk) float64 { return d.Abandon(x.now()) }))
	}
	return err
}

// startCanary starts the real canary with a simulated write and simulated device counters.
func (x *simulation) startCanary(canary *probes.Canary, report func(measure.Round)) *probes.CanaryHandle {
	if canary == nil {
		return nil
	}
	return canary.WatchVolume(probes.CanaryTarget{
		Write: func() (time.Duration, error) { return x.commitTimed(), nil },
		Completed: func() (requests uint64, more bool) {
			return withDisk(x, func(d *sim.Disk) uint64 { requests, more = d.Completed(x.now()); return requests }), more
		},
		Sample: func() func() measure.Context {
			from, before := x.now(), x.work()
			return func() measure.Context { return x.stats(from, x.now(), before) }
		},
	}, report)
}

// latencies returns a measurement with one round that holds d.
func latencies(metric string, d *measure.Distribution) measure.Measurement {
	return measure.Measurement{Metric: metric, Unit: measure.Seconds, Rounds: []measure.Round{{Distribution: d}}}
}

// value returns a measurement with one round that holds the single value x.
func value(metric string, unit measure.Unit, x float64) measure.Measurement {
	return measure.Measurement{Metric: metric, Unit: unit, Rounds: []measure.Round{{Value: &x}}}
}

// clock adds the machine's scheduling delay to each wakeup.
type clock struct {
	load.Clock
	x *simulation
}

func (c clock) SleepUntil(ctx context.Context, t time.Duration) {
	c.Clock.SleepUntil(ctx, t)
	now := c.x.now()
	if ready := withDisk(c.x, func(d *sim.Disk) float64 { return d.Wake(now) }); ready > now {
		c.x.sleepUntil(ready)
	}
}

// runLoad runs operations as a probe does.
func (x *simulation) runLoad(s *step, workers int, pacer load.Pacer, op func(worker int)) load.Outcome {
	const grace = 6 * time.Second // the probes'
	out, err := load.Run(context.Background(), load.Config{
		Workers: workers, Pacer: pacer, Duration: s.Duration, Warmup: s.Warmup, Grace: grace, Clock: clock{load.NewTimerClock(), x},
	}, func(worker int, _ int64) error {
		op(worker)
		return nil
	})
	if err != nil {
		panic(err) // no context ends, and the configuration is the profile's
	}
	return out
}

// toRound converts the outcome of a load that started at began.
func (x *simulation) toRound(s *step, began float64, out load.Outcome, metrics ...measure.Measurement) round {
	return round{start: began + s.Warmup.Seconds(), elapsed: out.Elapsed.Seconds(), metrics: metrics, aborted: out.Unfinished > 0}
}

// commit waits for a commit of the file system's journal.
func (x *simulation) commit() { x.commitTimed() }

// commitTimed also returns the thread's run-queue delay, which excludes steal time.
func (x *simulation) commitTimed() (waited time.Duration) {
	now := x.now()
	ready := withDisk(x, func(d *sim.Disk) float64 { return d.Submit(now) })
	if ready > now {
		x.sleepUntil(ready)
	}
	late, stolen := ready-now, false
	x.sleepUntil(withDisk(x, func(d *sim.Disk) float64 {
		end := d.Commit(x.now())
		late, stolen = late+d.LastRunDelay, d.Machine != nil && d.Machine.Steal > 0
		return end
	}))
	if stolen {
		return 0
	}
	return time.Duration(late * 1e9)
}

// param returns a numeric parameter of the step.
func (s *step) param(parameter string) float64 {
	if x, err := strconv.ParseFloat(s.Parameters[parameter], 64); err == nil {
		return x
	}
	var size measure.Size
	if err := size.UnmarshalText([]byte(s.Parameters[parameter])); err != nil {
		panic(err) // the plan checked it
	}
	return float64(size)
}

// canaryAlone simulates a round in which only the canary writes.
func (x *simulation) canaryAlone(s *step) round {
	began := x.now()
	time.Sleep(s.Duration)
	return round{start: began, elapsed: x.now() - began}
}

// fsync simulates a round of the fsync probe.
func (x *simulation) fsync(s *step) round {
	began, writers, canary := x.now(), int(s.param("concurrency")), x.canary
	if s.Parameters["pattern"] == "append" {
		out := x.runLoad(s, writers, nil, func(int) { x.commit(); canary.NoteProgress() })
		return x.toRound(s, began, out, latencies("fdatasync", out.Response), latencies("append", out.Response))
	}
	// As the probe does, it counts bytes from the last fsync in the first half of the round.
	from, written := began, 0.0
	out := x.runLoad(s, writers, nil, func(int) {
		x.sleepUntil(withDisk(x, func(d *sim.Disk) float64 { return writeAndSync(d, x.now()) }))
		canary.NoteProgress()
		if written += syncEvery; x.now() <= began+(s.Warmup+s.Duration/2).Seconds() {
			from, written = x.now(), 0
		}
	})
	return x.toRound(s, began, out, latencies("fdatasync", out.Response), value("throughput", measure.BytesPerSecond, written/(x.now()-from)))
}

// syncEvery is the number of bytes written sequentially between two fsyncs.
const syncEvery = 4 << 20

// writeAndSync returns when a write of syncEvery bytes and its fsync end.
func writeAndSync(d *sim.Disk, t float64) float64 {
	return d.Commit(d.Submit(d.Write(t, syncEvery)))
}

// dirSync simulates a round of the dir-sync probe.
func (x *simulation) dirSync(s *step) round {
	began := x.now()
	out := x.runLoad(s, 1, nil, func(int) { x.commit() })
	return x.toRound(s, began, out, latencies("rename", out.Response))
}

// Latency in seconds of a store without fsync. In a closed loop it is unrealistically high,
// because no threshold depends on it and each operation costs CPU time.
const openLoopStore, closedLoopStore = 20e-6, 0.5e-3

// blockWrite simulates a round of the block-write probe.
func (x *simulation) blockWrite(s *step) round {
	began, streams := x.now(), int(s.param("streams"))
	var pacer load.Pacer = load.Closed{}
	op, open := func(int) { x.commit() }, s.Parameters["mode"] == "open"
	if open {
		pacer = load.Bursts{Rate: s.param("rate") / float64(streams), Factor: 1}
	}
	if s.Parameters["sync"] != "always" {
		latency := closedLoopStore
		if open {
			latency = openLoopStore
		}
		op = func(int) { x.sleepUntil(x.now() + latency) }
	}
	writers, shared := 1, s.Parameters["fsyncs"] == "shared"
	if shared {
		writers = int(s.param("concurrency")) / streams
	}
	outcomes := make([]load.Outcome, streams)
	var all sync.WaitGroup
	for i := range outcomes {
		op := op
		if shared {
			log := probes.NewGroupCommitModel(writers, func(int) error { x.commit(); return nil })
			op = func(writer int) { _ = log.Publish(writer) }
		}
		all.Go(func() { outcomes[i] = x.runLoad(s, writers, pacer, op) })
	}
	all.Wait()
	out := outcomes[0]
	for _, o := range outcomes[1:] {
		out.Done, out.Unfinished, out.Elapsed = out.Done+o.Done, out.Unfinished+o.Unfinished, max(out.Elapsed, o.Elapsed)
		_ = out.Response.Merge(o.Response) // counts are small
	}
	return x.toRound(s, began, out, latencies("store", out.Response))
}

// dirtyBytes returns the bytes of one stream that a periodic sync has to write.
func (s *step) dirtyBytes() float64 {
	const seconds = 30
	return seconds * s.param("rate") / s.param("streams") * s.param("message-size")
}

// blockSync simulates a round of the block-sync probe: two periodic syncs, and the stall of the
// messages that arrive during them.
func (x *simulation) blockSync(s *step) round {
	began, interval, stalls := x.now(), s.param("streams")/s.param("rate"), measure.NewRecorder(1, s.Duration)
	x.sleepUntil(began + s.Warmup.Seconds())
	const syncs = 2
	for i := range syncs {
		x.sleepUntil(max(x.now(), began+s.Warmup.Seconds()+s.Duration.Seconds()*float64(2*i+1)/(2*syncs)))
		var locked float64
		end := withDisk(x, func(d *sim.Disk) (end float64) { locked, end = d.Sync(x.now(), s.dirtyBytes()); return end })
		x.sleepUntil(end)
		stall := max(0, end-locked-interval/2) // of the first message that arrives while the lock is held
		stalls.Shard(0).Record(time.Duration((locked-began)*1e9), time.Duration(stall*1e9))
	}
	x.sleepUntil(max(x.now(), began+(s.Warmup+s.Duration).Seconds()))
	outside := measure.NewRecorder(1, s.Duration)
	for due := time.Duration(0); due < s.Duration; due += time.Duration(1e9 / s.param("rate")) {
		outside.Shard(0).Record(due, time.Duration(openLoopStore*1e9))
	}
	return round{start: began + s.Warmup.Seconds(), elapsed: x.now() - began - s.Warmup.Seconds(), metrics: []measure.Measurement{
		latencies("stall", stalls.Distribution()), latencies("store_outside_sync", outside.Distribution()),
	}}
}

// lastChecksum simulates a round of the last-checksum probe: sequential block reads with a cold
// page cache.
func (x *simulation) lastChecksum(s *step) round {
	began := x.now()
	out := x.runLoad(s, 1, nil, func(int) {
		x.sleepUntil(withDisk(x, func(d *sim.Disk) float64 { return d.Read(x.now(), s.param("block-size")) }))
	})
	return x.toRound(s, began, out, latencies("cold", out.Response))
}

// writeStateAlone returns when a state file write that starts at t completes with no other load.
// Like a consumer's state, it takes one write and no commit.
func writeStateAlone(d *sim.Disk, t float64) float64 { return d.SmallWrites(t, 1) + closedLoopStore }

// fullState simulates a round of the full-state probe.
func (x *simulation) fullState(s *step) round {
	if s.Parameters["mode"] == "alone" {
		began := x.now()
		out := x.runLoad(s, 1, nil, func(int) {
			x.sleepUntil(withDisk(x, func(d *sim.Disk) float64 { return writeStateAlone(d, x.now()) }))
		})
		return x.toRound(s, began, out, latencies("alone", out.Response))
	}
	began, calls := x.now(), measure.NewRecorder(1, s.Duration)
	const syncs = 2
	for i := range syncs {
		x.sleepUntil(max(x.now(), began+s.Duration.Seconds()*float64(2*i+1)/(2*syncs)))
		from := x.now()
		x.sleepUntil(withDisk(x, func(d *sim.Disk) float64 { return d.WriteState(from, s.param("dirty")) }))
		calls.Shard(0).Record(time.Duration((x.now()-began)*1e9), time.Duration((x.now()-from)*1e9))
	}
	x.sleepUntil(max(x.now(), began+s.Duration.Seconds()))
	return round{start: began, elapsed: x.now() - began, metrics: []measure.Measurement{latencies("during", calls.Distribution())}}
}

// writeIOPS simulates a round of the write-iops probe. To save CPU time, one operation stands for a
// batch of writes.
func (x *simulation) writeIOPS(s *step) round {
	began, batch, canary := x.now(), s.param("queue-depth"), x.canary
	out := x.runLoad(s, 1, nil, func(int) {
		x.sleepUntil(withDisk(x, func(d *sim.Disk) float64 { return d.SmallWrites(x.now(), batch) }))
		canary.NoteProgress()
	})
	return x.toRound(s, began, out, value("iops", measure.PerSecond, batch*float64(out.Done)/out.Elapsed.Seconds()))
}

// recovery simulates a round of the recovery probe.
func (x *simulation) recovery(s *step) round {
	began, restarts := x.now(), measure.NewRecorder(1, s.Duration)
	timeout, r := s.probe.(*probes.Recovery).Timeout.Seconds(), round{start: began}
	for r.elapsed < s.Duration.Seconds() && !r.aborted {
		from := x.now()
		end := withDisk(x, func(d *sim.Disk) float64 { return d.Restart(from) })
		r.aborted = end-from > timeout
		x.sleepUntil(min(end, from+timeout))
		r.elapsed = x.now() - began
		if !r.aborted {
			restarts.Shard(0).Record(time.Duration(r.elapsed*1e9), time.Duration((end-from)*1e9))
		}
	}
	all := restarts.Distribution()
	if r.aborted { // at the timeout, whatever the clock's rounding
		all.Censor(r.elapsed, timeout, 1)
	}
	r.metrics = []measure.Measurement{latencies("restart", all)}
	return r
}

// termVote simulates a round of the term-vote probe.
func (x *simulation) termVote(s *step) round {
	began := x.now()
	if s.Parameters["mode"] == "write" {
		out := x.runLoad(s, 1, nil, func(int) { x.commit(); x.commit() })
		return x.toRound(s, began, out, latencies("write", out.Response))
	}
	groups := s.param("groups")
	timeout := s.probe.(*probes.TermVote).Timeout.Seconds()
	took := withDisk(x, func(d *sim.Disk) float64 { return d.ElectionStorm(began, groups) }) - began
	x.sleepUntil(began + min(took, timeout))
	r := round{start: began, elapsed: x.now() - began, aborted: took > timeout}
	elections, elected := measure.NewRecorder(1, s.Duration), 0.0
	for i := range int(groups) { // most groups end late
		if at := took * (1 + float64(i+1)/groups) / 2; at <= timeout {
			elections.Shard(0).Record(time.Duration(at*1e9), time.Duration(at*1e9))
			elected++
		}
	}
	all := elections.Distribution()
	r.metrics = []measure.Measurement{latencies("election", all), value("groups_elected", measure.Count, elected*timeout/r.elapsed)}
	if r.aborted {
		all.Censor(timeout, timeout, int64(groups-elected))
		r.metrics[0].Rounds[0].Progress = timeout / took
	}
	for i := range r.metrics {
		r.metrics[i].Labels = map[string]string{"io-semaphore": s.Parameters["io-semaphore"]}
	}
	return r
}
