package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/results/measure"
)

// FieldError is an invalid value in a profile.
type FieldError struct {
	Field  string // its path, such as "steps[2].duration"
	Reason string // what is wrong and what to write instead
}

// Error returns the field and the reason.
func (e *FieldError) Error() string { return e.Field + ": " + e.Reason }

// Bounds of a workload, from nats-server v2.15.3.
const (
	maxReplicas  = 5    // StreamMaxReplicas in stream.go
	minSemaphore = 4    // max_concurrent_io: minConcurrentIOs in dios.go
	maxSemaphore = 8192 // and maxConcurrentIOs
	// minMaxAge is the shortest max_age (checkStreamCfg in stream.go).
	minMaxAge = Duration(100 * time.Millisecond)
	// MaxAtomicBatch is in messages (streamDefaultMaxAtomicBatchSize in stream.go).
	MaxAtomicBatch = 1000
	// MaxMessageSize is the largest max_payload that a server accepts with the default
	// max_pending (MAX_PENDING_SIZE in const.go).
	MaxMessageSize measure.Size = 64 << 20
)

// maxVariants is the most parameter combinations that one step may expand to.
const maxVariants = 64

// Validate returns a joined *FieldError for each invalid value. It checks neither the probes' own
// parameters, nor the thresholds (see Threshold.Check), nor the total duration.
func (p *Profile) Validate() error {
	var errs []error
	for _, f := range p.fieldErrors() {
		errs = append(errs, f)
	}
	return errors.Join(errs...)
}

// MeasuringTime returns the total duration and warm-up of all planned rounds. Before Resolve it
// counts the steps of a run with default settings.
func (p *Profile) MeasuringTime() time.Duration {
	var total float64
	for _, s := range p.Steps {
		if !s.When.Holds(Workload{}) {
			continue
		}
		rounds := float64(s.RoundsOf(p)) * float64(s.variantCount())
		total += rounds * (float64(s.Duration) + float64(s.Warmup))
	}
	if total >= math.MaxInt64 {
		return math.MaxInt64
	}
	return time.Duration(total)
}

// PlannedTime returns how long the planned rounds take on a healthy volume.
func (p *Profile) PlannedTime() time.Duration {
	return time.Duration(cmp.Or(p.Planned, p.MaxDuration))
}

// validator collects the invalid fields of a profile.
type validator struct{ found []*FieldError }

// require records an error unless ok is set, and returns ok.
func (v *validator) require(ok bool, field, format string, args ...any) bool {
	if !ok {
		v.found = append(v.found, &FieldError{Field: field, Reason: fmt.Sprintf(format, args...)})
	}
	return ok
}

// fieldErrors returns every invalid field of p.
func (p *Profile) fieldErrors() []*FieldError {
	var v validator
	v.name("name", p.Name)
	v.require(p.Version >= 0, "version", "must be 1 or more, or omitted")
	v.require(p.MaxDuration > 0, "max-duration", "must be positive, such as 55s")
	v.require(p.Planned >= 0 && p.Planned <= p.MaxDuration, "expected-duration", "must not exceed max-duration (%s)", p.MaxDuration)
	v.require(p.Rounds >= 1, "rounds", "must be 1 or more")
	v.workload(p.Workload)
	v.require(len(p.Steps) > 0, "steps", "must have at least one step")
	v.steps(p.Steps)
	return v.found
}

var kebab = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

// name records an error unless name is kebab-case, and reports whether it is.
func (v *validator) name(field, name string) bool {
	return v.require(kebab.MatchString(name), field, "must be lower-case words with dashes, such as block-write, not %q", name)
}

// workload records an error for each invalid field of w.
func (v *validator) workload(w Workload) {
	const at = "workload."
	v.require(w.Rate > 0 && !math.IsInf(w.Rate, 0), at+"messages-per-second", "must be positive")
	v.require(w.MessageSize > 0 && w.MessageSize <= MaxMessageSize, at+"message-size",
		"must be positive and at most %s, the largest that nats-server accepts by default", MaxMessageSize)
	v.require(w.Streams >= 1, at+"streams", "must be 1 or more")
	v.require(w.Consumers >= 0, at+"consumers", "must be 0 or more")
	v.require(w.Replicas >= 0 && w.Replicas <= maxReplicas, at+"replicas", "must be 1 to %d", maxReplicas)
	v.require(w.Fanout >= 0 && !math.IsInf(w.Fanout, 0), at+"fanout", "must be 0 or more")
	v.require(w.Keys >= 0, at+"keys", "must be 0 or more")
	v.require(w.SyncInterval >= 0, at+"sync-interval", "must be positive, such as 2m")
	v.require(w.Stored >= 0, at+"stored", "must be 0 or more")
	v.value(at+"sync", "sync", w.Sync)
	v.value(at+"cipher", "cipher", w.Cipher)
	v.value(at+"compression", "compression", w.Compression)
	v.value(at+"io-semaphore", "io-semaphore", strconv.Itoa(w.Semaphore))
	v.require(w.EraseRate >= 0, at+"erases-per-second", "must be 0 or more")
	v.require(w.AtomicBatch >= 0 && w.AtomicBatch <= MaxAtomicBatch, at+"atomic-batch", "must be 0 to %d", MaxAtomicBatch)
	v.streamConfig(at+"stream.", w.Stream)
	v.choice(at+"consumer.ack_policy", w.Consumer.AckPolicy, AckExplicit, AckAll, AckNone)
	v.require(w.Consumer.Replicas >= 0, at+"consumer.num_replicas", "must be 0 (as many as the stream) or more")
	err := w.CheckCombination()
	v.require(err == nil, "workload", "%v", err)
}

// streamConfig records an error for each invalid field of c. at is the prefix of their paths.
func (v *validator) streamConfig(at string, c StreamConfig) {
	const nonNegative = "must be 0 (unlimited) or more"
	v.choice(at+"retention", c.Retention, RetentionLimits, RetentionInterest, RetentionWorkQueue)
	v.choice(at+"persist_mode", c.PersistMode, PersistDefault, PersistAsync)
	v.require(c.MaxMsgsPerSubject >= 0, at+"max_msgs_per_subject", nonNegative)
	v.require(c.MaxMsgs >= 0, at+"max_msgs", nonNegative)
	v.require(c.MaxBytes >= 0, at+"max_bytes", nonNegative)
	v.require(validMaxAge(c.MaxAge), at+"max_age", "must be at least %v, or omitted", minMaxAge)
}

func validMaxAge(age Duration) bool { return age == 0 || age >= minMaxAge }

// choice records an error unless value is empty or one of the known values.
func (v *validator) choice(field, value string, known ...string) {
	reason := oneOf(known...)(value)
	v.require(value == "" || reason == "", field, "%s", reason)
}

// CheckCombination returns an error if settings of w contradict each other, or if nats-server
// rejects them together.
func (w Workload) CheckCombination() error {
	replicas := cmp.Or(w.Replicas, DefaultReplicas)
	workQueue := w.Stream.Retention == RetentionWorkQueue
	acksEach := cmp.Or(w.Consumer.AckPolicy, AckExplicit) == AckExplicit
	fewerConsumerReplicas := w.Consumer.Replicas > 0 && w.Consumer.Replicas < replicas
	switch {
	case w.Async() && w.Replicated():
		return fmt.Errorf("persist_mode async needs 1 replica, not %d: use --replicas 1", replicas)
	case w.Async() && w.AtomicBatch > 0:
		return errors.New("a stream with persist_mode async does not accept atomic batches")
	case workQueue && w.Fanout > 1:
		return fmt.Errorf("fan-out %v: a work queue delivers each message to one consumer", w.Fanout)
	case workQueue && w.Consumers > 0 && !acksEach:
		return errors.New("the consumers of a work queue need ack_policy explicit")
	case w.Consumer.Replicas > replicas:
		return fmt.Errorf("consumers cannot have more replicas (%d) than their stream (%d)", w.Consumer.Replicas, replicas)
	case w.Stream.RemovesOnAck() && w.Consumers > 0 && fewerConsumerReplicas:
		return fmt.Errorf("with retention %s, consumers need as many replicas as their stream (%d)", w.Stream.Retention, replicas)
	case w.EraseRate > max(0, w.Rate):
		return fmt.Errorf("the erase rate, %v/s, exceeds the message rate, %v/s", w.EraseRate, w.Rate)
	}
	return nil
}

// parameterChecks validate the parameters that mean the same in the workload and in all probes.
// Each returns why a value is invalid, or "". Probes validate their other parameters.
var parameterChecks = map[string]func(string) string{
	"sync":         oneOf("default", "always"),
	"cipher":       oneOf("none", "chacha", "aes"),
	"compression":  oneOf("none", "s2"),
	"io-semaphore": checkSemaphore,
	"concurrency":  checkPositiveInt,
	"streams":      checkPositiveInt,
	"groups":       checkPositiveInt,
	"size":         checkPositiveSize,
	"message-size": checkPositiveSize,
}

// value records an error if value fails the parameter's entry in parameterChecks.
func (v *validator) value(field, parameter, value string) {
	if check, known := parameterChecks[parameter]; known {
		reason := check(value)
		v.require(reason == "", field, "%s", reason)
	}
}

// oneOf returns a check for parameterChecks that accepts only the known values.
func oneOf(known ...string) func(string) string {
	return func(value string) string {
		if slices.Contains(known, value) {
			return ""
		}
		reason := fmt.Sprintf("must be %s, not %q", strings.Join(known, " or "), value)
		if near := Nearest(value, known); near != "" {
			reason += " (did you mean " + near + "?)"
		}
		return reason
	}
}

// serverVersion matches a nats-server version, which stands for its default semaphore size.
var serverVersion = regexp.MustCompile(`^v?2\.[0-9]+(\.[0-9]+)?$`)

// checkSemaphore returns why value is not a valid io-semaphore, or "".
func checkSemaphore(value string) string {
	n, err := strconv.Atoi(value)
	validSize := n == 0 || n >= minSemaphore && n <= maxSemaphore
	if err == nil && validSize || serverVersion.MatchString(value) {
		return ""
	}
	return fmt.Sprintf("must be 0 (the server's default), %d to %d, or a server's version such as 2.12.12, not %q", minSemaphore, maxSemaphore, value)
}

// checkPositiveInt returns why value is not an integer of at least 1, or "".
func checkPositiveInt(value string) string {
	if n, err := strconv.Atoi(value); err == nil && n >= 1 {
		return ""
	}
	return fmt.Sprintf("must be a positive integer, not %q", value)
}

// checkPositiveSize returns why value is not a size above 0, or "".
func checkPositiveSize(value string) string {
	var s measure.Size
	if err := s.UnmarshalText([]byte(value)); err != nil {
		return err.Error()
	}
	if s == 0 {
		return "must be positive"
	}
	return ""
}

// steps records an error for each invalid field or duplicate name in steps.
func (v *validator) steps(steps []Step) {
	for i, s := range steps {
		at := fmt.Sprintf("steps[%d]", i)
		if v.name(at+".name", s.Name) {
			earlier := slices.IndexFunc(steps[:i], func(o Step) bool { return o.Name == s.Name && o.When.overlaps(s.When) })
			v.require(earlier < 0, at+".name", "%q is already the name of steps[%d]", s.Name, earlier)
		}
		v.condition(at+".when", s.When)
		v.name(at+".probe", s.Probe)
		v.require(s.Duration > 0 || s.Background, at+".duration", "must be positive, such as 1.5s")
		v.require(s.Warmup >= 0, at+".warmup", "must be 0 or more")
		v.require(s.Rounds >= 0, at+".rounds", "must be 0 (the profile's) or more")
		v.parameters(at+".set", s)
	}
}

// parameters checks the names and values in s.Set. at is the path of that field.
func (v *validator) parameters(at string, s Step) {
	for _, name := range slices.Sorted(maps.Keys(s.Set)) {
		field := at + "." + name
		if !v.name(field, name) {
			continue
		}
		variants := splitValues(s.Set[name])
		distinct := map[string]bool{}
		for _, value := range variants {
			if v.require(value != "", field, "has an empty value; use a value or a list, such as 1,4") {
				v.value(field, name, value)
			}
			distinct[value] = true
		}
		v.require(len(distinct) == len(variants), field, "has a duplicate value: %s", s.Set[name])
	}
	n := s.variantCount()
	v.require(n <= maxVariants, at, "expands to %d variants; the maximum is %d", n, maxVariants)
}

// splitValues splits a comma-separated parameter value and trims spaces.
func splitValues(text string) []string {
	values := strings.Split(text, ",")
	for i := range values {
		values[i] = strings.TrimSpace(values[i])
	}
	return values
}

// variantCount returns the number of variants. It stops counting above maxVariants.
func (s Step) variantCount() int {
	n := 1
	for _, text := range s.Set {
		if n *= 1 + strings.Count(text, ","); n > maxVariants {
			return n // avoids an overflow
		}
	}
	return n
}

// Variants returns the Cartesian product of the step's comma-separated parameter values. The
// alphabetically last parameter varies fastest.
func (s Step) Variants() []map[string]string {
	variants := []map[string]string{{}}
	for _, name := range slices.Sorted(maps.Keys(s.Set)) {
		var next []map[string]string
		for _, v := range variants {
			for _, value := range splitValues(s.Set[name]) {
				variant := maps.Clone(v)
				variant[name] = value
				next = append(next, variant)
			}
		}
		variants = next
	}
	return variants
}
