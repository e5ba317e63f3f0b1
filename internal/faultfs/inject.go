package faultfs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"syscall"
	"time"

	"storebench/results/measure"
)

// operation is what a fault looks at.
type operation struct {
	op    op
	bytes int64
	at    int64 // where on the disk; 0 on a file volume
}

// effect is what a fault does to one operation.
type effect struct {
	delay time.Duration
	burn  time.Duration // of CPU time, which the server uses
	errno syscall.Errno // answered when the delay is over
	skip  bool          // acknowledged, not done
}

// injector is a fault at work. It decides and does not wait, so that it can be
// tested without a clock; the caller holds a lock over it.
type injector interface {
	// inject decides on one operation that begins at now, counted from when
	// the fault was armed.
	inject(o operation, now time.Duration) effect
}

// injectorFunc is an injector without a state, or with it in a closure.
type injectorFunc func(operation, time.Duration) effect

func (f injectorFunc) inject(o operation, now time.Duration) effect { return f(o, now) }

// chain asks injectors one after the other, each at the time when the one
// before lets the operation go.
type chain []injector

func (c chain) inject(o operation, now time.Duration) effect {
	var sum effect
	for _, i := range c {
		e := i.inject(o, now+sum.delay)
		sum.delay += e.delay
		sum.burn += e.burn
		sum.skip = sum.skip || e.skip
		if sum.errno == 0 {
			sum.errno = e.errno
		}
	}
	sum.delay, sum.burn = min(sum.delay, MaxDelay), min(sum.burn, MaxDelay)
	return sum
}

func armAll(faults []Fault, seed uint64) chain {
	c := make(chain, 0, len(faults))
	for n, f := range faults {
		c = append(c, f.spec.arm(rand.New(rand.NewPCG(seed, uint64(n)))))
	}
	return c
}

// delay makes an operation take longer, by a fixed time or, with a sigma, by a
// lognormal one of which by is the median.
type delay struct {
	on    op
	by    time.Duration
	sigma float64
}

func (d delay) suits(k kind) bool { return d.on.suits(k) }

func (d delay) String() string {
	if d.sigma == 0 {
		return fmt.Sprintf("%s %v", d.on, d.by)
	}
	return fmt.Sprintf("%s lognormal %v %s", d.on, d.by, strconv.FormatFloat(d.sigma, 'g', -1, 64))
}

func (d delay) arm(rng *rand.Rand) injector {
	return injectorFunc(func(o operation, _ time.Duration) effect {
		switch {
		case !d.on.covers(o.op):
			return effect{}
		case d.sigma == 0:
			return effect{delay: d.by}
		}
		drawn := float64(d.by) * math.Exp(d.sigma*rng.NormFloat64())
		return effect{delay: time.Duration(min(drawn, float64(MaxDelay)))}
	})
}

// toil makes an operation cost the server CPU time, as one that encrypts or compresses takes.
type toil struct {
	on op
	by time.Duration
}

func (t toil) suits(k kind) bool { return t.on.suits(k) }

func (t toil) String() string { return fmt.Sprintf("%s burn %v", t.on, t.by) }

func (t toil) arm(*rand.Rand) injector {
	return injectorFunc(func(o operation, _ time.Duration) effect {
		if !t.on.covers(o.op) {
			return effect{}
		}
		return effect{burn: t.by}
	})
}

// stall holds every operation back for the last part of each period. A period
// begins healthy so that a volume can be set up before the first stall.
type stall struct{ length, period time.Duration }

func (stall) suits(kind) bool { return true }

func (s stall) String() string { return fmt.Sprintf("stall %v every %v", s.length, s.period) }

func (s stall) arm(*rand.Rand) injector {
	return injectorFunc(func(_ operation, now time.Duration) effect {
		in := now % s.period
		if in < s.period-s.length {
			return effect{}
		}
		return effect{delay: s.period - in}
	})
}

// spell is a fault that is there in the last part of each period only. Its own time does not
// count from the spell's beginning.
type spell struct {
	length, period time.Duration
	then           spec
}

func (s spell) suits(k kind) bool { return s.then.suits(k) }

func (s spell) String() string {
	return fmt.Sprintf("spell %v every %v then %v", s.length, s.period, s.then)
}

func (s spell) arm(rng *rand.Rand) injector {
	then := s.then.arm(rng)
	return injectorFunc(func(o operation, now time.Duration) effect {
		if now%s.period < s.period-s.length {
			return effect{}
		}
		return then.inject(o, now)
	})
}

// firstRead makes the first read of each piece of the disk take longer, as on a cloud volume that
// loads what was in its snapshot only when somebody asks for it.
type firstRead struct{ by time.Duration }

// loaded is how much such a volume loads at a time: 512 KiB of a snapshot of EBS.
const loaded = 512 << 10

func (firstRead) suits(k kind) bool { return k == blockKind }

func (f firstRead) String() string { return fmt.Sprintf("first read %v", f.by) }

func (f firstRead) arm(*rand.Rand) injector {
	there := map[int64]bool{}
	return injectorFunc(func(o operation, _ time.Duration) (e effect) {
		if o.op != opRead && o.op != opWrite {
			return e
		}
		for piece := o.at / loaded; piece*loaded < o.at+o.bytes; piece++ {
			if o.op == opRead && !there[piece] {
				e.delay = f.by
			}
			there[piece] = true
		}
		return e
	})
}

// credit is a fault that begins once so many reads and writes, or bytes of them, were
// let through, and stays: the fast part of a flash drive that is full, or a burst credit
// that nothing refills. Another fault's time counts from when it begins.
type credit struct {
	bytes  bool
	amount int64
	then   spec
}

func (c credit) suits(k kind) bool { return c.then.suits(k) }

func (c credit) String() string {
	amount := strconv.FormatInt(c.amount, 10)
	if c.bytes {
		amount = measure.Size(c.amount).String()
	}
	return fmt.Sprintf("credit %s then %v", amount, c.then)
}

func (c credit) arm(rng *rand.Rand) injector {
	then, left, begun := c.then.arm(rng), c.amount, time.Duration(-1)
	return injectorFunc(func(o operation, now time.Duration) effect {
		if left > 0 {
			switch {
			case o.op != opRead && o.op != opWrite:
			case c.bytes:
				left -= o.bytes
			default:
				left--
			}
			return effect{}
		}
		if begun < 0 {
			begun = now
		}
		return then.inject(o, now-begun)
	})
}

// failure answers with an error: to the from-th operation, or from there on.
type failure struct {
	name    string
	on      op
	from    int64
	onwards bool
}

func (f failure) suits(k kind) bool { return f.on.suits(k) }

func (f failure) String() string {
	text := fmt.Sprintf("error %s on %s", f.name, f.on)
	switch {
	case !f.onwards:
		return fmt.Sprintf("%s %d", text, f.from)
	case f.from == 1:
		return text
	}
	return fmt.Sprintf("%s %d+", text, f.from)
}

func (f failure) arm(*rand.Rand) injector {
	errno, seen := errnos[f.name], int64(0)
	return injectorFunc(func(o operation, _ time.Duration) effect {
		if !f.on.covers(o.op) {
			return effect{}
		}
		seen++
		if seen == f.from || f.onwards && seen > f.from {
			return effect{errno: errno}
		}
		return effect{}
	})
}

// hang holds every operation that begins in one span of time until its end.
type hang struct{ after, length time.Duration }

func (hang) suits(kind) bool { return true }

func (h hang) String() string {
	if h.length == HangLimit {
		return fmt.Sprintf("hang after %v", h.after)
	}
	return fmt.Sprintf("hang after %v for %v", h.after, h.length)
}

func (h hang) arm(*rand.Rand) injector {
	return injectorFunc(func(_ operation, now time.Duration) effect {
		if end := h.after + h.length; now >= h.after && now < end {
			return effect{delay: end - now}
		}
		return effect{}
	})
}

// skip acknowledges an operation that was not done: a flush (a lying cache) or
// the fsync of a directory.
type skip struct{ on op }

func (s skip) suits(k kind) bool { return (s.on == opFlush) == (k == blockKind) }

func (s skip) String() string {
	if s.on == opFlush {
		return "lie"
	}
	return string(s.on) + " nothing"
}

func (s skip) arm(*rand.Rand) injector {
	return injectorFunc(func(o operation, _ time.Duration) effect { return effect{skip: o.op == s.on} })
}

// full refuses writes once so many bytes were written. Deleting files does not
// make room again.
type full struct{ after measure.Size }

func (full) suits(k kind) bool { return k == fileKind }

func (f full) String() string { return fmt.Sprintf("full after %v", f.after) }

func (f full) arm(*rand.Rand) injector {
	left := int64(f.after)
	return injectorFunc(func(o operation, _ time.Duration) effect {
		if o.op != opWrite {
			return effect{}
		}
		if o.bytes > left {
			left = 0
			return effect{errno: syscall.ENOSPC}
		}
		left -= o.bytes
		return effect{}
	})
}

// readOnly refuses every change, as a file system does that has found an
// error and no longer trusts itself.
type readOnly struct{ after time.Duration }

func (readOnly) suits(k kind) bool { return k == fileKind }

func (r readOnly) String() string {
	if r.after == 0 {
		return "readonly"
	}
	return fmt.Sprintf("readonly after %v", r.after)
}

func (r readOnly) arm(*rand.Rand) injector {
	return injectorFunc(func(o operation, now time.Duration) effect {
		switch o.op {
		case opWrite, opCreate, opRename, opUnlink, opChange:
			if now >= r.after {
				return effect{errno: syscall.EROFS}
			}
		}
		return effect{}
	})
}
