package workload

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/suggest"
	"storebench/internal/units"
)

// Settings are stream or consumer settings as text, by nats-server's JSON keys.
type Settings map[string]string

// ParseSettings parses KEY=VALUE,... A repeated key is an error.
func ParseSettings(text string) (Settings, error) {
	settings := Settings{}
	if text == "" {
		return settings, nil
	}
	for pair := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(pair, "=")
		key = strings.TrimSpace(key)
		value = strings.TrimSpace(value)
		if key == "" || value == "" {
			return nil, errors.New("expected KEY=VALUE, separated by commas")
		}
		if _, repeated := settings[key]; repeated {
			return nil, fmt.Errorf("%s is given twice", key)
		}
		settings[key] = value
	}
	return settings, nil
}

// Schema assigns each JSON key of nats-server's stream or consumer configuration to one of three classes:
// applied, not covered or ignored.
type Schema struct {
	name string // "stream" or "consumer"
	// applied has a setter for each key that a run uses.
	applied map[string]setter
	// notCovered are the keys that affect storage I/O if they are set, but that no run uses.
	notCovered []string
	// ignored are the keys that are accepted without any effect.
	ignored []string
}

// setter validates the value of a setting and stores it in g, or in the first consumer group of g. It stores
// a default as the zero value. Its errors do not quote the value.
type setter func(g *StreamGroup, value string) error

// StreamSchema describes StreamConfig in nats-server's stream.go. To run another of its settings, move the
// key to applied.
var StreamSchema = Schema{
	name: "stream",
	applied: map[string]setter{
		"retention": func(g *StreamGroup, value string) error {
			return setChoice(&g.Config.Retention, value, RetentionLimits, RetentionInterest, RetentionWorkQueue)
		},
		"persist_mode": func(g *StreamGroup, value string) error {
			return setChoice(&g.Config.PersistMode, value, PersistDefault, PersistAsync)
		},
		"compression": func(g *StreamGroup, value string) error {
			return setChoice(&g.Config.Compression, value, CompressionNone, CompressionS2)
		},
		"max_msgs_per_subject": func(g *StreamGroup, value string) error {
			return setLimit(&g.Config.MaxMsgsPerSubject, value)
		},
		"max_msgs":         func(g *StreamGroup, value string) error { return setLimit(&g.Config.MaxMsgs, value) },
		"max_bytes":        setMaxBytes,
		"max_age":          setMaxAge,
		"duplicate_window": setDuplicateWindow,
		"num_replicas":     setStreamReplicas,
		"storage":          checkStorage,
	},
	notCovered: []string{
		"mirror", "sources", "allow_msg_ttl", "subject_delete_marker_ttl",
		"allow_msg_counter", "allow_msg_schedules", "allow_atomic", "allow_batched",
	},
	// Every KV bucket has discard and allow_rollup_hdrs. template_owner is from servers before 2.14.
	ignored: []string{
		"name", "description", "subjects", "max_consumers", "max_msg_size", "discard",
		"discard_new_per_subject", "no_ack", "placement", "first_seq", "subject_transform",
		"allow_direct", "mirror_direct", "sealed", "deny_delete", "deny_purge", "allow_rollup_hdrs", "consumer_limits",
		"metadata", "template_owner", "republish",
	},
}

// ConsumerSchema describes ConsumerConfig in nats-server's consumer.go.
var ConsumerSchema = Schema{
	name: "consumer",
	applied: map[string]setter{
		"ack_policy": func(g *StreamGroup, value string) error {
			if value == "flow_control" { // acknowledges ranges, like all
				value = AckAll
			}
			return setChoice(&g.FirstConsumers().Config.AckPolicy, value, AckExplicit, AckAll, AckNone)
		},
		"mem_storage": setMemStorage,
		"num_replicas": func(g *StreamGroup, value string) error {
			return setReplicas(&g.FirstConsumers().Config.Replicas, value)
		},
	},
	notCovered: []string{"max_ack_pending"},
	// Where and how fast a consumer reads is a property of the load; see ConsumerGroup.Lag and ReplayRate.
	ignored: []string{
		"backoff", "rate_limit_bps", "direct", "sourcing", "opt_start_seq", "opt_start_time",
		"durable_name", "name", "description", "deliver_policy",
		"ack_wait", "max_deliver", "filter_subject", "filter_subjects", "replay_policy", "sample_freq",
		"max_waiting", "flow_control", "headers_only", "max_batch", "max_expires", "max_bytes",
		"deliver_subject", "deliver_group", "idle_heartbeat", "inactive_threshold", "metadata", "pause_until",
		"priority_groups", "priority_policy", "priority_timeout",
	},
}

// Keys returns all keys that the schema knows, starting with the applied keys.
func (s Schema) Keys() []string {
	return slices.Concat(slices.Sorted(maps.Keys(s.applied)), s.notCovered, s.ignored)
}

// Apply changes g according to the settings, and records in g.NotCovered the settings that a run does not
// cover. It stops at the first unknown key or invalid value.
func (s Schema) Apply(g *StreamGroup, settings Settings) error {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		set, applied := s.applied[key]
		switch {
		case applied:
			if err := set(g, strings.TrimSpace(settings[key])); err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
		case slices.Contains(s.notCovered, key):
			name := s.name + " " + key
			if addsIO(key, settings[key]) {
				g.addNotCovered(name)
			} else {
				g.removeNotCovered(name)
			}
		case !slices.Contains(s.ignored, key):
			return fmt.Errorf("unknown key %q (%s)", key, s.hint(key))
		}
	}
	return nil
}

// hint suggests a key in place of an unknown one.
func (s Schema) hint(key string) string {
	near := suggest.Nearest(key, s.Keys())
	if near == "" {
		near = suggest.Nearest("num_"+key, s.Keys()) // replicas for num_replicas
	}
	if near != "" {
		return "did you mean " + near + "?"
	}
	return "expected a " + s.name + " setting of nats-server, such as " +
		strings.Join(slices.Sorted(maps.Keys(s.applied)), ", ")
}

// jsonFields returns the fields of a StreamConfig or ConsumerConfig that are not zero.
func jsonFields(config any) Settings {
	data, _ := json.Marshal(config) // it has only strings, numbers and booleans
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(data, &fields)
	settings := Settings{}
	for key, value := range fields {
		settings[key] = jsonText(value)
	}
	return settings
}

// normalize passes each field of config through its setter, which stores the canonical spelling in g. config
// is the part of g that the schema describes. Invalid fields stay unchanged, for Validate to report.
func (s Schema) normalize(g *StreamGroup, config any) {
	for key, value := range jsonFields(config) {
		isValid := s.check(key, value) == nil
		if isValid {
			_ = s.applied[key](g, value)
		}
	}
}

// check returns the error with which the setter of an applied key rejects value, or nil.
func (s Schema) check(key, value string) error { return s.applied[key](&StreamGroup{}, value) }

// ApplyJSON is Apply for a configuration as nats-server encodes it. It returns the keys that the schema does
// not know, each with a hint. Its errors quote no value.
func (s Schema) ApplyJSON(g *StreamGroup, config map[string]json.RawMessage) (unknown []string, _ error) {
	settings := Settings{}
	for _, key := range slices.Sorted(maps.Keys(config)) {
		value := jsonText(config[key])
		isDuration := key == "max_age" || key == "duplicate_window"
		switch {
		case !slices.Contains(s.Keys(), key):
			unknown = append(unknown, fmt.Sprintf("%.40q%s", key, suggest.Hint(key, s.Keys())))
		case isDuration && isJSONInteger(config[key]): // nats-server encodes durations as nanoseconds
			settings[key] = value + "ns"
		case value != "":
			settings[key] = value
		}
	}
	return unknown, s.Apply(g, settings)
}

func isJSONInteger(value json.RawMessage) bool {
	_, err := strconv.ParseInt(string(value), 10, 64)
	return err == nil
}

// jsonText returns a JSON string without its quotes, "" for null, and any other value as it is written.
func jsonText(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}

// addsIO reports whether the value of a setting that no run covers may cause more I/O than its default.
func addsIO(key, value string) bool {
	if key == "max_ack_pending" {
		// Each write of a consumer's state lists its pending messages. With 49,000 of them, a real server
		// wrote 3.5 times as many bytes as the model (one run).
		const serverDefault = 1000
		pending, err := strconv.Atoi(value)
		unlimited := pending < 0
		return err != nil || unlimited || pending > serverDefault
	}
	zeroValues := []string{"", "false", "0", "0s", "null", "[]"}
	return !slices.Contains(zeroValues, strings.ToLower(value))
}

// addNotCovered adds a name to g.NotCovered, unless it is there already. It builds a new sorted slice, so
// copies of g are not affected.
func (g *StreamGroup) addNotCovered(name string) {
	g.removeNotCovered(name)
	g.NotCovered = append(g.NotCovered, name)
	slices.Sort(g.NotCovered)
}

// removeNotCovered removes a name from g.NotCovered. It builds a new sorted slice, so copies of g are not
// affected.
func (g *StreamGroup) removeNotCovered(name string) {
	var names []string
	for _, other := range g.NotCovered {
		if other != name {
			names = append(names, other)
		}
	}
	slices.Sort(names)
	g.NotCovered = names
}

// setChoice sets field to one of the choices. The first is the default, which is stored as "".
func setChoice(field *string, value string, choices ...string) error {
	switch i := slices.Index(choices, strings.ToLower(value)); i {
	case -1:
		return errors.New("expected " + strings.Join(choices, " or ") + suggest.Hint(value, choices))
	case 0:
		*field = ""
	default:
		*field = choices[i]
	}
	return nil
}

// isUnlimited reports whether value means no limit, in the notation of nats-server or the nats CLI.
func isUnlimited(value string) bool {
	return value == "0" || value == "-1" || strings.EqualFold(value, "unlimited")
}

// setLimit sets field to a count, or to 0 for unlimited.
func setLimit(field *int, value string) error {
	if isUnlimited(value) {
		*field = 0
		return nil
	}
	var err error
	*field, err = strconv.Atoi(value)
	if err != nil || *field < 0 {
		return errors.New("expected a whole number, or -1 for unlimited")
	}
	return nil
}

func setMaxBytes(g *StreamGroup, value string) error {
	if isUnlimited(value) {
		value = "0"
	}
	if g.Config.MaxBytes.UnmarshalText([]byte(value)) != nil {
		return errors.New("expected a size such as 10GiB, or -1 for unlimited")
	}
	return nil
}

// setAge sets field to a duration. It requires a unit, because a plain number could be seconds, or
// nanoseconds as in JSON. zeroMeans tells the user, in the error, what a value of 0 stands for.
func setAge(field *units.Duration, value, zeroMeans string) error {
	if isUnlimited(value) {
		value = "0s"
	}
	age, err := units.ParseDuration(value)
	tooShort := age != 0 && units.Duration(age) < MinMaxAge
	if err != nil || tooShort {
		return fmt.Errorf("expected a duration of at least %v with its unit, such as 90s, 24h or 7d, or 0 for %s",
			MinMaxAge, zeroMeans)
	}
	*field = units.Duration(age)
	return nil
}

func setMaxAge(g *StreamGroup, value string) error {
	return setAge(&g.Config.MaxAge, value, "unlimited")
}

// setDuplicateWindow sets the duplicate window of the streams. It stores the default window as 0.
func setDuplicateWindow(g *StreamGroup, value string) error {
	window := &g.Config.DuplicateWindow
	err := setAge(window, value, "the default")
	if *window == units.Duration(DefaultDuplicateWindow) {
		*window = 0
	}
	return err
}

func setReplicas(field *int, value string) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 || n > MaxReplicas {
		return fmt.Errorf("expected a whole number up to %d", MaxReplicas)
	}
	*field = n
	return nil
}

// setStreamReplicas sets the replicas of the streams. Like nats-server, it takes 0 to mean 1.
func setStreamReplicas(g *StreamGroup, value string) error {
	if err := setReplicas(&g.Replicas, value); err != nil {
		return err
	}
	g.Replicas = max(1, g.Replicas)
	return nil
}

// checkStorage is a setter that stores nothing: it only rejects any storage but file.
func checkStorage(_ *StreamGroup, value string) error {
	if !strings.EqualFold(value, "file") {
		return errors.New("expected file; a stream in memory stores no messages on the volume")
	}
	return nil
}

func setMemStorage(g *StreamGroup, value string) error {
	inMemory, err := strconv.ParseBool(value)
	if err != nil {
		return errors.New("expected true or false")
	}
	g.FirstConsumers().Config.MemStorage = inMemory
	return nil
}
