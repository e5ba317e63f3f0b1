package probes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"storebench/internal/sys/volume"
	"storebench/results/measure"
)

// Canary makes one small durable write at a time. Beside the rounds of other probes it watches the
// volume between what they measure: while they prepare and clean up, and while they leave it idle.
type Canary struct {
	Size  measure.Size  `param:"size" min:"1" max:"1048576" help:"bytes of a write"`
	Every time.Duration `param:"every" min:"1ms" max:"10s" help:"from the beginning of a write to the next; after each it rests at least four times as long as the quickest of the last two seconds took"`
}

// CanaryBytes is the size of a canary's write: etcd's recipe, as fsync.
const CanaryBytes = 2300

var _ = register(func() Probe { return &Canary{Size: CanaryBytes, Every: 20 * time.Millisecond} })

const (
	// restShare times as long as the quickest write of this lap and the last the canary rests, so that it takes a fifth of a
	// volume that stays slow. Resting after each slow write would hide short spells. longestRest is short of the stalls that matter.
	restShare   = 4
	longestRest = time.Second
	// idle is how long the device has had nothing to do before the canary asks while a step measures,
	// and silent how long it has completed nothing of what it has: the flush of a step's own large writes is no stall.
	idle   = 200 * time.Millisecond
	silent = time.Second
	// enough is how long a stall is looked at once a step was cut: over the 2 s at which nats-server
	// warns. Whether the volume ever answers, the end of the process shows.
	enough = 3 * time.Second
	// lap is how long the canary looks before it begins another round, so that what else happened
	// is known of the seconds in which the volume was slow.
	lap = time.Second
	// fewAhead operations and littleAhead bytes are what a step may have under way to be Info.Watchable. A volume that keeps
	// the 10 MB/s of the built-in profiles takes under 2 s for these bytes.
	fewAhead, littleAhead = 16, 16 << 20
)

// Info describes the probe.
func (p *Canary) Info() Info {
	return Info{
		Name:    "canary",
		Topic:   "device",
		Summary: "make one small durable write after the other, also while other probes prepare and clean up",
		Why:     "A volume that stands still for seconds now and then stops the streams and loses the leaders on it, however fast it is in between. A stall between two measurements is seen by nothing else.",
		Metrics: []Metric{
			{Name: "write", Unit: measure.Seconds, Kind: measure.Watch, Help: "a durable write, without the time in which the device completed what others asked for; a long one counts for as many as would have fitted into its time"},
		},
		Footprint: Footprint{Bytes: int64(p.Size) + 4096, Files: 1},
	}
}

// Run has nothing beside the canary.
func (p *Canary) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	var rounds []measure.Round
	w := p.Watch(filepath.Join(env.Dir, "canary"), env.Devices, func(r measure.Round) { rounds = append(rounds, r) })
	_ = wait(ctx, env.Warmup+env.Duration) // an early end is returned below
	err := w.End(false)
	return CanaryMeasurements(rounds...), errors.Join(context.Cause(ctx), err)
}

// CanaryMeasurements is what a canary has measured in some rounds.
func CanaryMeasurements(rounds ...measure.Round) []measure.Measurement {
	if len(rounds) == 0 {
		return nil
	}
	return []measure.Measurement{{Metric: "write", Unit: measure.Seconds, Kind: measure.Watch, Rounds: rounds}}
}

// CanaryTarget is a volume as a canary sees it. That of a test may exist in virtual time alone.
type CanaryTarget struct {
	Write     func() (waited time.Duration, err error) // a small durable write, and how long its thread had no CPU
	Completed func() (requests uint64, more bool)      // measure.Completions of its device
	Sample    func() (stop func() measure.Context)
}

// CanaryHandle is a canary at work.
type CanaryHandle struct {
	probe     Canary
	volume    CanaryTarget
	measuring atomic.Pointer[Info] // of the step that measures; nil while none does
	writing   chan struct{}        // holds one for each write
	stop      chan struct{}
	ended     chan struct{}
	cut       atomic.Bool   // writes of a step are still in flight
	answers   atomic.Uint64 // calls of Answered

	tell func(measure.Round)
	own  uint64 // requests of its device that a write needs: the fewest that one took; 0 before the first
	seen sight  // the latest
	last sight  // of an answer
	err  error  // that ended it

	quickest time.Duration // of its writes in the last lap
	next     time.Duration // how long it rests before the next one
}

// Watch begins to write to a file, whose volume has these devices. It goes on until End or an error, and
// tells each of its rounds at once: a sick volume shows here long before a step is through.
func (p *Canary) Watch(file string, devices []string, tell func(measure.Round)) *CanaryHandle {
	return p.WatchVolume(realVolume(devices, func() error {
		_, _, err := WriteDurably(file, int64(p.Size))
		return err
	}), tell)
}

// Await runs what must be done on a volume before a canary can write there, and returns its error. A stall that began
// while no canary was at work is waited out in it, so it is told as a round where the volume stood still for a
// second or more. A shorter time says nothing: it is not that of one write.
func (p *Canary) Await(prepare func() error, devices []string, tell func(measure.Round)) error {
	w := &CanaryHandle{probe: *p, volume: realVolume(devices, prepare)}
	start, sampled := time.Now(), w.volume.Sample()
	took, _, err := w.write(start)
	if took >= silent {
		recorder, looked := measure.NewRecorder(1, lap), time.Since(start)
		recorder.Shard(0).RecordSpan(looked, took, p.Every)
		tell(measure.Round{Start: start, Elapsed: looked.Seconds(), Context: sampled(), Distribution: recorder.Distribution()})
	}
	return err
}

// realVolume is one with these devices, to which write is done.
func realVolume(devices []string, write func() error) CanaryTarget {
	completed := func() (uint64, bool) { return 0, false }
	if len(devices) > 0 {
		completed = measure.Completions(devices[0])
	}
	return CanaryTarget{
		Write: func() (time.Duration, error) {
			runtime.LockOSThread() // whose figures are read
			defer runtime.UnlockOSThread()
			before := measure.ThreadCPUWait()
			err := write()
			return measure.ThreadCPUWait() - before, err
		},
		Completed: completed,
		Sample:    func() func() measure.Context { return measure.StartContext(devices).Stop },
	}
}

// WatchVolume is Watch with any volume.
func (p *Canary) WatchVolume(v CanaryTarget, tell func(measure.Round)) *CanaryHandle {
	w := &CanaryHandle{
		probe: *p, volume: v, tell: tell, quickest: longestRest / restShare, next: p.Every,
		writing: make(chan struct{}, 1), stop: make(chan struct{}), ended: make(chan struct{}),
	}
	go w.watch()
	return w
}

// End has the canary write once more, tells its last round, and returns the error of a write that
// failed. Where a step was cut, its writes are still in flight: then the last write is only waited for
// while the volume stands still, and not for long. Nothing watches where w is nil.
func (w *CanaryHandle) End(cut bool) error {
	if w == nil {
		return nil
	}
	w.cut.Store(cut)
	close(w.stop)
	<-w.ended
	return w.err
}

// Pause keeps the canary from a volume that is busy, until resume: a step measures. A write that
// is under way ends before. Where no device is seen, a volume counts as busy unless the step is Info.Watchable.
func (w *CanaryHandle) Pause(step Info) (resume func()) {
	w.measuring.Store(&step)
	w.writing <- struct{}{}
	<-w.writing
	return func() { w.measuring.Store(nil) }
}

// Answered tells that an operation of a step that flushes has ended, which keeps the canary away as a request of the device
// does. So a step that times its flushes can be Info.Watchable. It is safe for concurrent use, and w may be nil.
func (w *CanaryHandle) Answered() {
	if w != nil {
		w.answers.Add(1)
	}
}

func (w *CanaryHandle) watch() {
	defer close(w.ended)
	w.last = w.sight()
	for on := true; on && w.err == nil; {
		on, w.err = w.round()
	}
}

// sight is a look at the volume's device, and how many requests it had completed by then; 0 where that is
// not seen. asked says that others were under way, and since when that was so with none completed.
type sight struct {
	at, since time.Time
	requests  uint64
	answers   uint64
	asked     bool
}

func (w *CanaryHandle) sight() sight {
	s := sight{at: time.Now(), answers: w.answers.Load()}
	s.since = s.at
	s.requests, s.asked = w.volume.Completed()
	if s.asked && w.seen.asked && s.requests == w.seen.requests {
		s.since = w.seen.since
	}
	w.seen = s
	return s
}

// round looks for a lap, and for as long as its last write takes. It says whether to go on.
func (w *CanaryHandle) round() (on bool, err error) {
	recorder, looked := measure.NewRecorder(1, lap), time.Duration(0)
	start, sampled, until := w.last.at, w.volume.Sample(), time.Now().Add(lap)
	before := w.quickest
	w.quickest = longestRest / restShare
	for on = true; on && time.Now().Before(until); {
		on = w.rest()
		began := time.Now()
		took, wrote, err := w.turn()
		if err != nil {
			return false, err
		}
		if w.next = w.probe.Every; wrote || took > 0 { // one that does not count has used the volume all the same
			lasted := time.Since(began)
			w.quickest = min(w.quickest, lasted)
			w.next = max(w.probe.Every-lasted, restShare*min(before, w.quickest))
		}
		if !wrote {
			continue
		}
		now := w.sight()
		recorder.Shard(0).RecordSpan(now.at.Sub(start), took, w.probe.Every)
		looked += now.at.Sub(w.last.at)
		w.last = now
	}
	if looked > 0 {
		w.tell(measure.Round{Start: start, Elapsed: looked.Seconds(), Context: sampled(), Distribution: recorder.Distribution()})
	}
	return on, nil
}

// rest waits, and says whether the canary is to go on.
func (w *CanaryHandle) rest() bool {
	select {
	case <-w.stop:
		return false
	case <-time.After(w.next):
		return true
	}
}

// turn writes once, unless a step measures and the volume answers it. The time in which it does is
// left out of what the canary has seen.
func (w *CanaryHandle) turn() (took time.Duration, wrote bool, err error) {
	w.writing <- struct{}{}
	defer func() { <-w.writing }()
	now := w.sight()
	step, unseen := w.measuring.Load(), now.requests == 0
	if step != nil {
		wait := idle
		if now.requests != w.last.requests || unseen && (!step.NeedsCanary || now.answers != w.last.answers) {
			w.last = now
		} else if now.asked && !step.Small {
			wait = silent
		}
		if now.at.Sub(w.last.at) < wait {
			return 0, false, nil
		}
	}
	took, wrote, err = w.write(now.since)
	if step != nil && unseen && took < silent { // it may have waited behind the step
		w.last = w.sight()
		return took, false, err
	}
	return took, wrote, err
}

// write returns how long a durable write took. Where the device completes more meanwhile than the write itself
// needs, it is the longest time in it in which nothing was completed: behind what others write a flush waits on any
// volume. If the volume stands still from the beginning, it has done so since then. The time in which the
// writer had no CPU is left out. Where a step was cut, and the device was not seen to stand still, nobody knows how
// long the write would have taken: it does not count as one.
func (w *CanaryHandle) write(since time.Time) (took time.Duration, known bool, err error) {
	type end struct {
		at     time.Time
		waited time.Duration
		err    error
	}
	begun, ended := w.sight(), make(chan end, 1)
	last := begun
	go func() {
		waited, err := w.volume.Write()
		ended <- end{time.Now(), waited, err}
	}()
	for first := true; ; first = false {
		select {
		case e := <-ended:
			completed := w.sight().requests
			if needed := completed - begun.requests; w.own == 0 || needed < w.own {
				w.own = needed
			}
			rest := e.at.Sub(last.at)
			if since := completed - last.requests; since > w.own { // nobody saw when: each has its share
				rest /= time.Duration(since - w.own + 1)
			}
			return max(0, max(took, rest)-e.waited), true, e.err
		case <-time.After(w.probe.Every):
		}
		now := w.sight()
		switch {
		case now.requests > 0 && now.requests == last.requests: // it stands still
			if first {
				last.at = since
			}
			if took = max(took, now.at.Sub(last.at)); w.cut.Load() && took >= enough {
				return took, true, nil
			}
		case w.cut.Load():
			return took, took > 0, nil
		case now.requests-begun.requests > w.own:
			last = now
		}
	}
}

// WriteDurably writes so many bytes to the beginning of a file and flushes them, and returns how
// long that took, with the time to open the file, and of that the flush. From the second time on
// the bytes lie where they did, so that no journal has to be written, for which others might wait.
func WriteDurably(name string, size int64) (whole, flush time.Duration, err error) {
	begin := time.Now()
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, 0, fmt.Errorf("canary: %w", err)
	}
	_, err = f.Write(make([]byte, size))
	written := time.Now()
	err = errors.Join(err, volume.SyncData(f))
	whole, flush = time.Since(begin), time.Since(written)
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, 0, fmt.Errorf("canary: %w", err)
	}
	return whole, flush, nil
}
