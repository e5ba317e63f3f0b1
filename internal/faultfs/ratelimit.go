package faultfs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"storebench/results/measure"
)

// quota lets so many reads and writes, or bytes of them, through in a second.
// Credit is what may be used beforehand; it refills at the same rate, as that
// of cloud volumes does (EBS gp2). Flushes are free, as they are there.
type quota struct {
	bytes         bool
	rate          int64
	on            op           // read or write alone; "" for both
	per           measure.Size // a larger request counts as several of this size, by its bytes; 0: each counts as one
	credit, spent int64
}

func (quota) suits(kind) bool { return true }

func (q quota) String() string {
	text, amount := fmt.Sprintf("iops %d", q.rate), func(n int64) string { return strconv.FormatInt(n, 10) }
	if q.bytes {
		text, amount = fmt.Sprintf("bandwidth %v/s", measure.Size(q.rate)), func(n int64) string { return measure.Size(n).String() }
	}
	if q.on != "" {
		text += " on " + string(q.on)
	}
	if q.per > 0 {
		text += " per " + q.per.String()
	}
	if q.credit > 0 {
		text += " after " + amount(q.credit)
	}
	switch {
	case q.spent == 0:
		return text
	case q.spent == q.credit:
		return text + " from 0"
	}
	return text + " from " + amount(q.credit-q.spent)
}

// cost is what an operation takes of the quota.
func (q quota) cost(o operation) float64 {
	switch {
	case o.op != opRead && o.op != opWrite, q.on != "" && q.on != o.op:
		return 0
	case q.bytes:
		return float64(o.bytes)
	case q.per > 0:
		return math.Max(1, float64(o.bytes)/float64(q.per)) // not rounded: where Linux splits a request depends on its pages
	}
	return 1
}

func (q quota) arm(*rand.Rand) injector {
	rate, most := float64(q.rate), float64(q.credit)
	level, last := most-float64(q.spent), time.Duration(0)
	return injectorFunc(func(o operation, now time.Duration) effect {
		cost := q.cost(o)
		if cost == 0 {
			return effect{}
		}
		if now > last { // a fault before this one may let operations go out of order
			level, last = min(most, level+rate*(now-last).Seconds()), now
		}
		level -= cost
		if level >= 0 {
			return effect{}
		}
		wait := min(-level/rate*float64(time.Second), float64(MaxDelay))
		return effect{delay: time.Duration(wait)}
	})
}

// parseQuota reads "iops 3000 on write per 256KiB after 9000 from 0" and the same of a bandwidth,
// which has no size of an operation. Only the rate has to be there.
func parseQuota(w []string) (spec, error) {
	q := quota{bytes: w[0] == "bandwidth"}
	if len(w) == 1 {
		return nil, errWords
	}
	rate, rest := w[1], w[2:]
	option := func(word string) (value string) {
		if len(rest) > 1 && rest[0] == word {
			value, rest = rest[1], rest[2:]
		}
		return value
	}
	if perSecond, ok := strings.CutSuffix(rate, "/s"); ok && q.bytes {
		rate = perSecond
	} else if q.bytes {
		return nil, fmt.Errorf("rate %q: want a size in a second, such as 20MB/s", rate)
	}
	var err error
	if q.rate, err = q.amount(rate, 1e9); err != nil {
		return nil, err
	}
	if on := option("on"); on != "" {
		if q.on = op(on); q.on != opRead && q.on != opWrite {
			return nil, fmt.Errorf("operation %q: want read or write", on)
		}
	}
	if !q.bytes {
		if per := option("per"); per != "" {
			q.per, err = parseSize(per)
		}
	}
	if after := option("after"); after != "" && err == nil {
		if q.credit, err = q.amount(after, 1e15); err == nil {
			err = q.begin(option("from"))
		}
	}
	if err == nil && len(rest) > 0 {
		err = errWords
	}
	return q, err
}

// amount reads a number of operations, at most so many, or of bytes.
func (q quota) amount(text string, most int64) (int64, error) {
	if q.bytes {
		bytes, err := parseSize(text)
		return int64(bytes), err
	}
	return parseCount(text, most)
}

// begin reads with how much credit a volume begins: all of it unless told.
func (q *quota) begin(from string) error {
	if from == "" {
		return nil
	}
	level, err := int64(0), error(nil)
	if from != "0" {
		level, err = q.amount(from, q.credit)
	}
	if err == nil && level > q.credit {
		err = fmt.Errorf("it begins with %s, more than its whole credit", from)
	}
	q.spent = q.credit - level
	return err
}
