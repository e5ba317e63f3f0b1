package faultfs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"storebench/results/measure"
)

// Fault is one way in which a volume misbehaves. Several faults on a volume
// act one after the other, in their order: their delays add up, and the first
// error counts. The zero Fault does nothing and is refused by the volumes;
// [ParseFaults] makes them.
type Fault struct{ spec spec }

// spec is the meaning of a Fault: immutable, and printed as it is parsed.
type spec interface {
	fmt.Stringer
	// arm starts the fault; what it returns holds the state.
	arm(*rand.Rand) injector
	// suits says on which kinds of volume the fault has a meaning.
	suits(kind) bool
}

// kind is a kind of volume.
type kind string

const (
	blockKind kind = "block"
	fileKind  kind = "file"
)

// op is an operation that a server is asked for.
type op string

const (
	opRead     op = "read"
	opWrite    op = "write"
	opFlush    op = "flush" // of a block device; in a fault on a file volume both of the next two
	opFsync    op = "fsync"
	opFsyncDir op = "fsyncdir"
	opOpen     op = "open"
	opCreate   op = "create"
	opRename   op = "rename"
	opUnlink   op = "unlink"
	opChange   op = "change" // any other change; no fault names it
)

var (
	blockOps = []op{opRead, opWrite, opFlush}
	fileOps  = []op{opRead, opWrite, opFlush, opFsync, opFsyncDir, opOpen, opCreate, opRename, opUnlink}
)

// covers tells whether a fault on o strikes the operation got.
func (o op) covers(got op) bool {
	return o == got || o == opFlush && (got == opFsync || got == opFsyncDir)
}

func (o op) suits(k kind) bool {
	if k == blockKind {
		return slices.Contains(blockOps, o)
	}
	return slices.Contains(fileOps, o)
}

// errnos are the errors that a fault may name. A block device's file system
// sees most of them as EIO.
var errnos = map[string]syscall.Errno{
	"EIO":       syscall.EIO,
	"ENOSPC":    syscall.ENOSPC,
	"EROFS":     syscall.EROFS,
	"EDQUOT":    syscall.EDQUOT,
	"ESTALE":    syscall.ESTALE,
	"ETIMEDOUT": syscall.ETIMEDOUT,
}

// String returns the text that ParseFaults makes the same fault of.
func (f Fault) String() string {
	if f.spec == nil {
		return ""
	}
	return f.spec.String()
}

// BlockForms returns an example of every form of fault that a block volume can
// have, with what it does.
func BlockForms() []string {
	return []string{
		"flush 20ms: each flush takes 20 ms longer (also read, write)",
		"flush lognormal 20ms 0.5: the same, drawn from a lognormal distribution with this median and sigma",
		"flush burn 20ms: each flush costs the volume's server 20 ms of CPU time (also read, write)",
		"stall 5s every 8s: healthy for 3 s, then nothing is answered for 5 s, and again",
		"spell 400ms every 2s then flush 5ms: healthy for 1.6 s, then this fault for 400 ms, and again",
		"iops 100 [after 3000]: reads and writes in a second, with a burst credit that refills at this rate",
		"bandwidth 20MB/s [after 100MB]: bytes in a second, with a burst credit that refills at this rate",
		"iops 100 on write per 256KiB after 3000 from 0: writes alone (or reads); a larger one counts as several of 256 KiB; the credit begins empty. Each part can be left out, and bandwidth takes all but per",
		"credit 50000 then iops 100: so many reads and writes (or bytes, such as 2GB) without a fault, then this one for good",
		"first read 100ms: the first read of each 512 KiB takes 100 ms longer, as on a volume made from a snapshot",
		"error EIO on flush [5|5+]: each flush fails, or the fifth alone, or all from the fifth on (also read, write)",
		"hang after 10s [for 30s]: nothing is answered any more; it ends by itself, after 60 s when not told",
		"lie: a flush of the disk is acknowledged and nothing is made durable",
	}
}

// Forms returns those and the forms that only a file volume can have.
func Forms() []string {
	return append(BlockForms(),
		"fsync 20ms: each fsync takes 20 ms longer (also fsyncdir, open, create, rename, unlink; file volume)",
		"full after 10MB: writes beyond that fail with ENOSPC (file volume)",
		"readonly [after 10s]: every change fails with EROFS (file volume)",
		"fsyncdir nothing: fsync of a directory is acknowledged and not done (file volume)",
	)
}

// ParseFaults reads text forms of faults, those that [Forms] shows. Its error tells of every bad one,
// and names the known forms.
func ParseFaults(texts ...string) ([]Fault, error) {
	faults, err := parseAll(texts)
	return faults, withForms(err, Forms())
}

// ParseBlockFaults is ParseFaults for a block volume: one that only a file
// volume can have is bad, and the forms that it names are [BlockForms].
func ParseBlockFaults(list ...string) ([]Fault, error) {
	faults, err := parseAll(list)
	if err == nil {
		_, err = texts(faults, blockKind)
	}
	return faults, withForms(err, BlockForms())
}

// parseAll returns a fault for each text, the zero one for a bad one.
func parseAll(texts []string) ([]Fault, error) {
	var errs []error
	faults := make([]Fault, 0, len(texts))
	for _, text := range texts {
		s, err := parse(text)
		if err != nil {
			s, err = nil, fmt.Errorf("fault %q: %w", text, err)
		}
		faults, errs = append(faults, Fault{spec: s}), append(errs, err)
	}
	return faults, errors.Join(errs...)
}

func parse(text string) (spec, error) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return nil, errors.New("it is empty")
	}
	read, ok := parsers[words[0]]
	if !ok {
		return nil, errors.New("unknown kind of fault")
	}
	return read(words)
}

func withForms(err error, forms []string) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; known forms:\n  %s", err, strings.Join(forms, "\n  "))
}

// parsers are found by the first word of a fault's text.
var parsers map[string]func([]string) (spec, error)

func init() { // one of them parses another fault
	parsers = map[string]func([]string) (spec, error){
		"read":      parseDelay,
		"write":     parseDelay,
		"flush":     parseDelay,
		"fsync":     parseDelay,
		"fsyncdir":  parseFsyncDir,
		"open":      parseDelay,
		"create":    parseDelay,
		"rename":    parseDelay,
		"unlink":    parseDelay,
		"stall":     parseStall,
		"spell":     parseSpell,
		"first":     parseFirstRead,
		"iops":      parseQuota,
		"bandwidth": parseQuota,
		"credit":    parseCredit,
		"error":     parseError,
		"hang":      parseHang,
		"lie":       parseLie,
		"full":      parseFull,
		"readonly":  parseReadOnly,
	}
}

func parseDelay(w []string) (spec, error) {
	switch {
	case len(w) == 2:
		d, err := parseDuration(w[1], 0)
		return delay{on: op(w[0]), by: d}, err
	case len(w) == 3 && w[1] == "burn":
		d, err := parseDuration(w[2], 0)
		return toil{on: op(w[0]), by: d}, err
	case len(w) == 4 && w[1] == "lognormal":
		median, err := parseDuration(w[2], 0)
		if err != nil {
			return nil, err
		}
		sigma, err := strconv.ParseFloat(w[3], 64)
		if err != nil || !(sigma > 0 && sigma <= 5) {
			return nil, fmt.Errorf("sigma %q: want a number above 0, at most 5", w[3])
		}
		return delay{on: op(w[0]), by: median, sigma: sigma}, nil
	}
	return nil, errWords
}

func parseFsyncDir(w []string) (spec, error) {
	if len(w) == 2 && w[1] == "nothing" {
		return skip{on: opFsyncDir}, nil
	}
	return parseDelay(w)
}

func parseStall(w []string) (spec, error) {
	length, period, err := parseLast(w)
	return stall{length: length, period: period}, err
}

func parseSpell(w []string) (spec, error) {
	if len(w) < 6 || w[4] != "then" {
		return nil, errWords
	}
	length, period, err := parseLast(w[:4])
	if err != nil {
		return nil, err
	}
	then, err := parse(strings.Join(w[5:], " "))
	return spell{length: length, period: period, then: then}, err
}

// parseLast reads "KIND 5s every 8s": the last part of each period.
func parseLast(w []string) (length, period time.Duration, err error) {
	if len(w) != 4 || w[2] != "every" {
		return 0, 0, errWords
	}
	length, err = parseDuration(w[1], time.Microsecond)
	if err == nil {
		period, err = parseDuration(w[3], time.Microsecond)
	}
	if err == nil && length >= period {
		err = fmt.Errorf("a %s of %v does not fit into %v", w[0], length, period)
	}
	return length, period, err
}

func parseFirstRead(w []string) (spec, error) {
	if len(w) != 3 || w[1] != "read" {
		return nil, errWords
	}
	by, err := parseDuration(w[2], 0)
	return firstRead{by: by}, err
}

func parseCredit(w []string) (spec, error) {
	if len(w) < 4 || w[2] != "then" {
		return nil, errWords
	}
	then, err := parse(strings.Join(w[3:], " "))
	if err != nil {
		return nil, err
	}
	if operations, err := parseCount(w[1], 1e15); err == nil {
		return credit{amount: operations, then: then}, nil
	}
	bytes, err := parseSize(w[1])
	return credit{bytes: true, amount: int64(bytes), then: then}, err
}

func parseError(w []string) (spec, error) {
	if (len(w) != 4 && len(w) != 5) || w[2] != "on" {
		return nil, errWords
	}
	if _, ok := errnos[w[1]]; !ok {
		return nil, fmt.Errorf("error %q: want EIO, ENOSPC, EROFS, EDQUOT, ESTALE or ETIMEDOUT", w[1])
	}
	f := failure{name: w[1], on: op(w[3]), from: 1, onwards: true}
	if !f.on.suits(blockKind) && !f.on.suits(fileKind) {
		return nil, fmt.Errorf("operation %q: want one of %v", w[3], fileOps)
	}
	if len(w) == 4 {
		return f, nil
	}
	digits, onwards := strings.CutSuffix(w[4], "+")
	n, err := parseCount(digits, 1e15)
	f.from, f.onwards = n, onwards
	return f, err
}

func parseHang(w []string) (spec, error) {
	if (len(w) != 3 && len(w) != 5) || w[1] != "after" {
		return nil, errWords
	}
	after, err := parseDuration(w[2], 0)
	if err != nil || len(w) == 3 {
		return hang{after: after, length: HangLimit}, err
	}
	if w[3] != "for" {
		return nil, errWords
	}
	length, err := parseDuration(w[4], time.Microsecond)
	return hang{after: after, length: length}, err
}

func parseLie(w []string) (spec, error) {
	if len(w) != 1 {
		return nil, errWords
	}
	return skip{on: opFlush}, nil
}

func parseFull(w []string) (spec, error) {
	if len(w) != 3 || w[1] != "after" {
		return nil, errWords
	}
	s, err := parseSize(w[2])
	return full{after: s}, err
}

func parseReadOnly(w []string) (spec, error) {
	if len(w) == 1 {
		return readOnly{}, nil
	}
	if len(w) != 3 || w[1] != "after" {
		return nil, errWords
	}
	after, err := parseDuration(w[2], 0)
	return readOnly{after: after}, err
}

// texts returns the faults' text forms, after a look whether a volume of kind
// k can have them.
func texts(faults []Fault, k kind) ([]string, error) {
	out := make([]string, 0, len(faults))
	for _, f := range faults {
		if f.spec == nil {
			return nil, errors.New("empty fault: make faults with ParseFaults")
		}
		if !f.spec.suits(k) {
			return nil, fmt.Errorf("fault %q has no meaning on a %s volume", f, k)
		}
		out = append(out, f.String())
	}
	return out, nil
}

// parseSize reads a size above 0. It takes a unit: a plain number counts operations.
func parseSize(text string) (size measure.Size, err error) {
	if err = size.UnmarshalText([]byte(text)); err == nil && (size == 0 || !strings.ContainsAny(text, "bB")) {
		err = fmt.Errorf("size %q: want a number above 0 with a unit, such as 100MB or 64KiB", text)
	}
	return size, err
}

// parseDuration reads a duration of at least least and at most MaxDelay.
func parseDuration(text string, least time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("duration %q: want a number with a unit, such as 20ms or 5s", text)
	}
	if d < least || d > MaxDelay {
		return 0, fmt.Errorf("duration %q: want %v to %v", text, least, MaxDelay)
	}
	return d, nil
}

// parseCount reads a whole number from 1 to most.
func parseCount(text string, most int64) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("number %q: want a whole number from 1 to %d", text, most)
	}
	return n, nil
}

var errWords = errors.New("words missing or left over")
