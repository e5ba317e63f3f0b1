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
	// MaxMessageSize is the largest max_payload that a server accepts with the default
	// max_pending (MAX_PENDING_SIZE in const.go).
	MaxMessageSize measure.Size = 64 << 20
)

// maxVariants is per step.
const maxVariants = 64

// Validate returns a joined *FieldError for each invalid value, and for each threshold that
// matches no step. It checks neither the probes' own parameters and metrics nor the budget.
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
		if !s.When.holds(Workload{}, false) {
			continue
		}
		turns := float64(s.RoundsOf(p)) * float64(s.variantCount())
		total += turns * (float64(s.Duration) + float64(s.Warmup))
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

// validator collects errors.
type validator struct{ found []*FieldError }

// require records an error unless ok is set, and returns ok.
func (v *validator) require(ok bool, field, format string, args ...any) bool {
	if !ok {
		v.found = append(v.found, &FieldError{Field: field, Reason: fmt.Sprintf(format, args...)})
	}
	return ok
}

func (p *Profile) fieldErrors() []*FieldError {
	var v validator
	v.name("name", p.Name)
	v.require(p.Version >= 0, "version", "must be 1 or more, or left out")
	v.require(p.MaxDuration > 0, "max-duration", "must be over 0, such as 55s")
	v.require(p.Planned >= 0 && p.Planned <= p.MaxDuration, "expected-duration", "must be at most the budget, %s", p.MaxDuration)
	v.require(p.Rounds >= 1, "rounds", "must be 1 or more")
	v.workload(p.Workload)
	v.require(len(p.Steps) > 0, "steps", "must have at least one step")
	v.steps(p.Steps)
	v.thresholds(p)
	v.keyMetrics(p)
	return v.found
}

var kebab = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

func (v *validator) name(field, name string) bool {
	return v.require(kebab.MatchString(name), field, "must be lower-case words with dashes, such as block-write, not %q", name)
}

func (v *validator) workload(w Workload) {
	const at = "workload."
	v.require(w.Rate > 0 && !math.IsInf(w.Rate, 0), at+"messages-per-second", "must be over 0")
	v.require(w.MessageSize > 0 && w.MessageSize <= MaxMessageSize, at+"message-size",
		"must be over 0 and at most %s, the most that nats-server takes by default", MaxMessageSize)
	v.require(w.Streams >= 1, at+"streams", "must be 1 or more")
	v.require(w.Consumers >= 0, at+"consumers", "must be 0 or more")
	v.require(w.Replicas >= 0 && w.Replicas <= maxReplicas, at+"replicas", "must be 1 to %d", maxReplicas)
	v.require(w.Groups >= 0, at+"raft-groups", "must be 1 or more, or left out: then there is one for each stream and consumer, and the meta group")
	v.require(w.Publishers >= 0, at+"publishers", "must be 0 or more")
	v.require(w.Fanout >= 0 && !math.IsInf(w.Fanout, 0), at+"fanout", "must be 0 or more")
	v.require(w.Keys >= 0, at+"keys", "must be 0 or more")
	v.require(w.SyncInterval >= 0, at+"sync-interval", "must be over 0, such as 2m")
	v.value(at+"kind", "kind", cmp.Or(w.Kind, KindStream))
	v.require(w.Stored >= 0, at+"stored", "must be 0 or more")
	v.value(at+"sync", "sync", w.Sync)
	v.value(at+"cipher", "cipher", w.Cipher)
	v.value(at+"compression", "compression", w.Compression)
	v.value(at+"io-semaphore", "io-semaphore", strconv.Itoa(w.Semaphore))
}

// parameterChecks validate the parameters that mean the same in the workload and in all probes.
// Each returns why a value is invalid, or "". Probes validate their other parameters.
var parameterChecks = map[string]func(string) string{
	"kind":         oneOf(KindStream, KindWorkQueue, KindKV),
	"sync":         oneOf("default", "always"),
	"cipher":       oneOf("none", "chacha", "aes"),
	"compression":  oneOf("none", "s2"),
	"io-semaphore": semaphoreSize,
	"concurrency":  atLeastOne,
	"streams":      atLeastOne,
	"groups":       atLeastOne,
	"size":         positiveSize,
	"message-size": positiveSize,
}

// value applies parameterChecks.
func (v *validator) value(field, parameter, value string) {
	if check, known := parameterChecks[parameter]; known {
		reason := check(value)
		v.require(reason == "", field, "%s", reason)
	}
}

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

func semaphoreSize(value string) string {
	n, err := strconv.Atoi(value)
	if err == nil && (n == 0 || n >= minSemaphore && n <= maxSemaphore) || serverVersion.MatchString(value) {
		return ""
	}
	return fmt.Sprintf("must be 0 (the server's default), %d to %d, or a server's version such as 2.12.12, not %q", minSemaphore, maxSemaphore, value)
}

func atLeastOne(value string) string {
	if n, err := strconv.Atoi(value); err == nil && n >= 1 {
		return ""
	}
	return fmt.Sprintf("must be a whole number of 1 or more, not %q", value)
}

func positiveSize(value string) string {
	var s measure.Size
	if err := s.UnmarshalText([]byte(value)); err != nil {
		return err.Error()
	}
	if s == 0 {
		return "must be over 0"
	}
	return ""
}

func (v *validator) steps(steps []Step) {
	for i, s := range steps {
		at := fmt.Sprintf("steps[%d]", i)
		if v.name(at+".name", s.Name) {
			earlier := slices.IndexFunc(steps[:i], func(o Step) bool { return o.Name == s.Name && o.When.overlaps(s.When) })
			v.require(earlier < 0, at+".name", "%q is the name of steps[%d] already", s.Name, earlier)
		}
		v.condition(at+".when", s.When)
		v.name(at+".probe", s.Probe)
		v.require(s.Duration > 0 || s.Background, at+".duration", "must be over 0, such as 1.5s")
		v.require(s.Warmup >= 0, at+".warmup", "must be 0 or more")
		v.require(s.Rounds >= 0, at+".rounds", "must be 0 (the profile's) or more")
		v.parameters(at+".set", s)
	}
}

func (v *validator) parameters(at string, s Step) {
	for _, name := range slices.Sorted(maps.Keys(s.Set)) {
		field := at + "." + name
		if !v.name(field, name) {
			continue
		}
		variants := splitValues(s.Set[name])
		distinct := map[string]bool{}
		for _, value := range variants {
			if v.require(value != "", field, "has an empty value; write one or more, such as 1,4") {
				v.value(field, name, value)
			}
			distinct[value] = true
		}
		v.require(len(distinct) == len(variants), field, "has a value twice: %s", s.Set[name])
	}
	n := s.variantCount()
	v.require(n <= maxVariants, at, "makes %d variants of the step; at most %d are taken", n, maxVariants)
}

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

func (v *validator) thresholds(p *Profile) {
	texts := make([]string, len(p.Thresholds))
	for i, l := range p.Thresholds {
		at := fmt.Sprintf("thresholds[%d]", i)
		v.require(l.Level == LevelFail || l.Level == LevelWarn, at+".level", "must be fail or warn, not %q", string(l.Level))
		v.title(at+".title", l.Title)
		v.condition(at+".when", l.When)
		if !v.require(l.Probe != "", at+".threshold", "is missing; "+thresholdExample) {
			continue
		}
		texts[i] = l.String()
		for earlier, o := range p.Thresholds[:i] {
			if !v.require(texts[earlier] != texts[i] || !o.When.overlaps(l.When), at+".threshold", "%q is thresholds[%d] already", texts[i], earlier) {
				break
			}
		}
		reason := l.checkMatchesStep(slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool { return !s.When.overlaps(l.When) }))
		v.require(reason == "", at+".threshold", "%s", reason)
	}
}

// checkMatchesStep returns why l matches none of the steps, or "".
func (l Threshold) checkMatchesStep(steps []Step) string {
	var probes, names []string
	for _, s := range steps {
		probes = append(probes, s.Probe)
		if s.Probe != l.Probe {
			continue
		}
		names = append(names, s.Name)
		if l.MayMatch(s) {
			return ""
		}
	}
	if len(names) == 0 {
		return fmt.Sprintf("no step runs the probe %q (%s)", l.Probe, didYouMean(l.Probe, probes))
	}
	return fmt.Sprintf("%q is about none of the steps %s: its labels are not theirs", l.String(), strings.Join(names, ", "))
}
