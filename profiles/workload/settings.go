package workload

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"storebench/internal/suggest"
	"storebench/results/measure"
)

// maxFileSize is the largest file of settings that is read, in bytes.
const maxFileSize = 1 << 20

// Settings are stream or consumer settings as text, by nats-server's JSON keys.
type Settings map[string]string

// ParseSettings parses KEY=VALUE,... The last value of a key wins.
func ParseSettings(text string) (Settings, error) {
	settings := Settings{}
	if text == "" {
		return settings, nil
	}
	for pair := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(pair, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		if key == "" || value == "" {
			return nil, errors.New("expected KEY=VALUE, separated by commas")
		}
		settings[key] = value
	}
	return settings, nil
}

// String returns the form that ParseSettings reads, sorted by key.
func (s Settings) String() string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(s)) {
		pairs = append(pairs, key+"="+s[key])
	}
	return strings.Join(pairs, ",")
}

// Schema assigns each JSON key of a configuration type of nats-server to one of three classes.
type Schema struct {
	name string
	// applied has the keys that a run uses. The errors of its functions do not quote the value.
	applied map[string]func(g *StreamGroup, value string) error
	// notCovered affect storage I/O if they are set, but no run uses them.
	notCovered []string
	ignored    []string
	// omitted has the applied keys that JSON leaves out at their default, with that value.
	omitted Settings
	// defaults has the applied keys that a kind sets, and whose default is not 0.
	defaults Settings
}

// StreamSchema describes StreamConfig in nats-server's stream.go. To run another of its settings, move the
// key to applied.
var StreamSchema = Schema{
	name: "stream",
	applied: map[string]func(*StreamGroup, string) error{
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
		"max_age":          func(g *StreamGroup, value string) error { return setAge(&g.Config.MaxAge, value, "unlimited") },
		"duplicate_window": setDuplicateWindow,
		"num_replicas":     setStreamReplicas,
		"storage":          checkStorage,
	},
	notCovered: []string{
		"mirror", "sources", "republish", "allow_msg_ttl", "subject_delete_marker_ttl",
		"allow_msg_counter", "allow_msg_schedules", "allow_atomic", "allow_batched",
	},
	// Every KV bucket has discard and allow_rollup_hdrs. template_owner is from servers before 2.14.
	ignored: []string{
		"name", "description", "subjects", "max_consumers", "max_msg_size", "discard",
		"discard_new_per_subject", "no_ack", "placement", "first_seq", "subject_transform",
		"allow_direct", "mirror_direct", "sealed", "deny_delete", "deny_purge", "allow_rollup_hdrs", "consumer_limits",
		"metadata", "template_owner",
	},
	omitted: Settings{"persist_mode": PersistDefault},
}

// ConsumerSchema describes ConsumerConfig in nats-server's consumer.go.
var ConsumerSchema = Schema{
	name: "consumer",
	applied: map[string]func(*StreamGroup, string) error{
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
	// These cause redeliveries, reads of old blocks, or writes to another stream.
	notCovered: []string{"backoff", "rate_limit_bps", "direct", "sourcing", "opt_start_seq", "opt_start_time"},
	ignored: []string{
		"durable_name", "name", "description", "deliver_policy",
		"ack_wait", "max_deliver", "filter_subject", "filter_subjects", "replay_policy", "sample_freq",
		"max_waiting", "max_ack_pending", "flow_control", "headers_only", "max_batch", "max_expires", "max_bytes",
		"deliver_subject", "deliver_group", "idle_heartbeat", "inactive_threshold", "metadata", "pause_until",
		"priority_groups", "priority_policy", "priority_timeout",
	},
	omitted:  Settings{"mem_storage": "false"},
	defaults: Settings{"ack_policy": AckExplicit, "mem_storage": "false"},
}

// Keys returns all keys that the schema knows: first those that a run uses.
func (s Schema) Keys() []string {
	return slices.Concat(slices.Sorted(maps.Keys(s.applied)), s.notCovered, s.ignored)
}

// Apply changes g according to the settings, and records those that a run does not cover.
func (s Schema) Apply(g *StreamGroup, settings Settings) error {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		set, applied := s.applied[key]
		switch {
		case applied:
			if err := set(g, strings.TrimSpace(settings[key])); err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
		case slices.Contains(s.notCovered, key):
			g.setNotCovered(s.name+" "+key, isSet(settings[key]))
		case !slices.Contains(s.ignored, key):
			return fmt.Errorf("unknown key %q (%s)", key, s.hint(key))
		}
	}
	return nil
}

// hint suggests a key in place of an unknown one.
func (s Schema) hint(key string) string {
	if near := suggest.Nearest(key, s.Keys()); near != "" {
		return "did you mean " + near + "?"
	}
	return "expected a " + s.name + " setting of nats-server, such as " +
		strings.Join(slices.Sorted(maps.Keys(s.applied)), ", ")
}

// Changes returns the settings that turn base into config, together with those of notCovered that belong to the
// schema. base and config are both a StreamConfig or both a ConsumerConfig.
func (s Schema) Changes(base, config any, notCovered []string) Settings {
	before, after, settings := jsonFields(base), jsonFields(config), Settings{}
	for key := range s.applied {
		if after[key] != before[key] {
			settings[key] = cmp.Or(after[key], s.defaults[key], "0")
		}
	}
	for _, name := range notCovered {
		if key, ok := strings.CutPrefix(name, s.name+" "); ok {
			settings[key] = "true"
		}
	}
	return settings
}

// jsonFields returns the fields of a configuration that are not zero.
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

// normalize gives each valid field of config, which is part of g, the value that its setter gives it.
func (s Schema) normalize(g *StreamGroup, config any) {
	for key, value := range jsonFields(config) {
		if set := s.applied[key]; set(&StreamGroup{}, value) == nil { // Validate reports the others
			_ = set(g, value)
		}
	}
}

// ReadFile reads a JSON file with ParseJSON.
func (s Schema) ReadFile(path string) (Settings, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("expected KEY=VALUE or a JSON file: %w", err)
	}
	defer func() { _ = f.Close() }() // only read
	data, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxFileSize {
		return nil, fmt.Errorf("%s is over %v; is it the right file?", path, measure.Size(maxFileSize))
	}
	settings, err := s.ParseJSON(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return settings, nil
}

// ParseJSON returns the settings that affect storage, from a configuration or from an info
// response that contains one. data may be another file with secrets, so the result has only valid
// values, and errors quote nothing but a misspelled key.
func (s Schema) ParseJSON(data []byte) (Settings, error) {
	var config map[string]json.RawMessage
	err := json.Unmarshal(data, &config)
	if inner, isInfo := config["config"]; err == nil && isInfo {
		config = nil
		err = json.Unmarshal(inner, &config)
	}
	if err != nil || len(config) == 0 {
		return nil, fmt.Errorf("expected a JSON object as from nats %s info --json", s.name)
	}
	settings := maps.Clone(s.omitted)
	for _, key := range slices.Sorted(maps.Keys(config)) {
		value := jsonText(config[key])
		switch {
		case s.applied[key] != nil:
			if value != "" {
				settings[key] = value
			}
		case slices.Contains(s.notCovered, key):
			if isSet(value) {
				settings[key] = "true"
			}
		case slices.Contains(s.ignored, key):
		case suggest.Nearest(key, s.Keys()) != "":
			return nil, fmt.Errorf("unknown key %q (%s)", key, s.hint(key))
		default:
			before, _, _ := bytes.Cut(data, []byte(strconv.Quote(key)))
			return nil, fmt.Errorf("unknown key on line %d (%s)", 1+bytes.Count(before, []byte("\n")), s.hint(key))
		}
	}
	if err := s.Apply(&StreamGroup{}, settings); err != nil {
		return nil, err
	}
	return settings, nil
}

// jsonText returns a JSON string without its quotes, "" for null, and any other value as it is written.
func jsonText(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	return string(value)
}

// isSet reports whether value enables a feature.
func isSet(value string) bool {
	return !slices.Contains([]string{"", "false", "0", "0s", "null", "[]"}, strings.ToLower(value))
}

// setNotCovered adds a name to g.NotCovered, or removes it.
func (g *StreamGroup) setNotCovered(name string, add bool) {
	var names []string
	for _, other := range g.NotCovered {
		if other != name {
			names = append(names, other)
		}
	}
	if add {
		names = append(names, name)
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

// unlimited is nats-server's value for no limit, besides 0.
const unlimited = -1

func setLimit(field *int, value string) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < unlimited {
		return errors.New("expected a whole number, or -1 for unlimited")
	}
	*field = max(0, n)
	return nil
}

func setMaxBytes(g *StreamGroup, value string) error {
	if value == strconv.Itoa(unlimited) {
		value = "0"
	}
	if g.Config.MaxBytes.UnmarshalText([]byte(value)) != nil {
		return errors.New("expected a size such as 10GiB, or -1 for unlimited")
	}
	return nil
}

// setAge accepts a duration, or nanoseconds as in JSON. zero is what 0 means.
func setAge(field *Duration, value, zero string) error {
	if _, err := strconv.ParseInt(value, 10, 64); err == nil {
		value += "ns"
	}
	age, err := time.ParseDuration(value)
	if err != nil || age != 0 && Duration(age) < MinMaxAge {
		return fmt.Errorf("expected a duration of at least %v, such as 24h, or 0 for %s; "+
			"a plain number is in nanoseconds", MinMaxAge, zero)
	}
	*field = Duration(age)
	return nil
}

func setDuplicateWindow(g *StreamGroup, value string) error {
	window := &g.Config.DuplicateWindow
	err := setAge(window, value, "the default")
	if *window == Duration(DefaultDuplicateWindow) {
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

// setStreamReplicas reads 0 as 1, like nats-server.
func setStreamReplicas(g *StreamGroup, value string) error {
	if err := setReplicas(&g.Replicas, value); err != nil {
		return err
	}
	g.Replicas = max(1, g.Replicas)
	return nil
}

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
