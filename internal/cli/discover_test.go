package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/command"
	"storebench/internal/profiles/workload"
	"storebench/internal/testutil/cases"
)

// definition describes equal streams, which a test writes both as a file and as flags.
type definition struct {
	kind                           string
	streams, replicas, history     int
	consumers                      int // of each stream, without filters
	maxAgeHours, maxBytes, maxMsgs int
}

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func randomDefinition(random *rand.Rand) definition {
	d := definition{
		kind:    pick(random, workload.KindStream, workload.KindWorkQueue, workload.KindInterest, workload.KindKV),
		streams: pick(random, 1, 3), replicas: pick(random, 1, 3), consumers: pick(random, 0, 1, 5),
		maxAgeHours: pick(random, 0, 168), maxBytes: pick(random, 0, 2<<30), maxMsgs: pick(random, 0, 0, 1_000_000),
	}
	if d.kind == workload.KindKV {
		d.history = pick(random, 1, 5)
		d.consumers = 0
		d.maxMsgs = 0
	}
	return d
}

// definitionFormats are the formats of definition.file.
var definitionFormats = []string{"NACK", "configuration", "empty stream", "test traffic"}

// file returns the streams and their consumers as JSON documents.
func (d definition) file(format string) string {
	type object = map[string]any
	resource := func(kind string, spec object) object {
		return object{"apiVersion": "jetstream.nats.io/v1beta2", "kind": kind, "spec": spec}
	}
	var documents []object
	for i := range d.streams {
		name := fmt.Sprint("S", i)
		retention := strings.NewReplacer(workload.KindStream, "limits", workload.KindKV, "limits").Replace(d.kind)
		spec := object{"storage": "file", "replicas": d.replicas, "maxBytes": d.maxBytes}
		age := fmt.Sprint(d.maxAgeHours, "h")
		stream := resource("Stream", spec)
		if d.kind == workload.KindKV {
			maps.Copy(spec, object{"bucket": name, "history": d.history, "ttl": age})
			stream["kind"] = "KeyValue"
			name = "KV_" + name
		} else {
			maps.Copy(spec, object{"name": name, "retention": retention, "maxAge": age, "maxMsgs": d.maxMsgs})
		}
		config := object{
			"name": name, "storage": "file", "retention": retention, "num_replicas": d.replicas, "max_msgs": d.maxMsgs,
			"max_bytes": d.maxBytes, "max_age": d.maxAgeHours * 3600e9, "max_msgs_per_subject": d.history,
		}
		if d.kind == workload.KindKV {
			config["discard"] = workload.DiscardNew
		}
		info := object{"config": config, "created": "2026-11-01T00:00:00Z", "ts": "2026-12-31T10:00:00Z", "state": object{}}
		if format == "test traffic" { // of 1 KiB, which is also the default
			info["state"] = object{
				"messages": 6000, "bytes": 6000 * 1054, "first_seq": 45001, "last_seq": 51000,
				"first_ts": "2026-12-24T10:01:00Z", "last_ts": "2026-12-31T09:59:00Z",
			}
		}
		switch format {
		case "NACK":
			documents = append(documents, stream)
		case "configuration":
			documents = append(documents, config)
		default:
			documents = append(documents, info)
		}
		for j := range d.consumers {
			durable := fmt.Sprint("C", j)
			consumer := object{"stream_name": name, "config": object{"durable_name": durable, "ack_policy": "explicit"}}
			if format == "NACK" {
				consumer = resource("Consumer", object{"streamName": name, "durableName": durable, "ackPolicy": "explicit"})
			}
			documents = append(documents, consumer)
		}
	}
	text, _ := json.Marshal(documents)
	return string(text)
}

// flags returns the flags that describe d, as the given flags change it.
func (d definition) flags(given map[string]string) map[string]string {
	flags := map[string]string{
		"streams": strconv.Itoa(d.streams), "replicas": strconv.Itoa(d.replicas), "consumers": strconv.Itoa(d.streams * d.consumers),
	}
	if d.kind != workload.KindStream {
		flags["kind"] = d.kind
	}
	maps.Copy(flags, given)

	settings := workload.Settings{
		"max_age": fmt.Sprint(d.maxAgeHours, "h"), "max_bytes": strconv.Itoa(d.maxBytes), "max_msgs": strconv.Itoa(d.maxMsgs),
	}
	if d.kind == workload.KindKV && flags["kind"] == d.kind {
		settings["max_msgs_per_subject"] = strconv.Itoa(d.history)
	}
	if d.kind == workload.KindKV {
		settings["discard"] = workload.DiscardNew
	}
	changes, _ := workload.ParseSettings(given["stream-config"])
	maps.Copy(settings, changes)
	var pairs []string
	for key, value := range settings {
		pairs = append(pairs, key+"="+value)
	}
	flags["stream-config"] = strings.Join(pairs, ",")

	consumers, _ := strconv.Atoi(flags["consumers"])
	streams, _ := strconv.Atoi(flags["streams"])
	allGetEveryMessage := d.consumers > 1 && flags["kind"] != workload.KindWorkQueue
	if allGetEveryMessage && consumers > 0 && given["fanout"] == "" {
		flags["fanout"] = strconv.Itoa((consumers + streams - 1) / streams)
	}
	return flags
}

func flagArgs(flags map[string]string) (args []string) {
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		args = append(args, "--"+name+"="+flags[name])
	}
	return args
}

// For any streams and any flags, a file with those flags gives the same workload as flags alone. No note asks for a flag
// that was given.
func TestFileAndFlagsAgree(t *testing.T) {
	t.Parallel()
	values := map[string][]string{
		"kind": {"stream", "workqueue", "interest", "kv"}, "rate": {"0.5", "100", "10k"}, "get-rate": {"20"},
		"stream-config":   {"max_age=1h", "max_bytes=-1", "max_msgs_per_subject=1000", "max_msgs_per_subject=1", "allow_msg_ttl=true"},
		"consumer-config": {"mem_storage=true", "ack_policy=all"}, "size": {"100", "16KiB"}, "streams": {"1", "20"},
		"consumers": {"0", "2", "100"}, "fanout": {"1", "2"}, "replicas": {"1", "5"}, "stored": {"10MiB", "200GiB"},
		"keys": {"3", "200000"}, "erase-rate": {"0.1"}, "atomic-batch": {"10"}, "compression": {"s2"},
		"sync": {"default", "always"}, "cipher": {"none", "aes"}, "server-version": {"2.12.5"}, "io-semaphore": {"16"},
		"memory-limit": {"1GiB"}, "average-rate": {"0.4"},
	}
	for _, name := range groupFlagNames() {
		if values[name] == nil {
			t.Fatalf("no value for --%s", name)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	compared := map[string]int{} // by flag
	path := filepath.Join(t.TempDir(), "streams.json")
	combinations := cases.Count(200, 1000)
	for range combinations {
		given := map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			required := name == "rate" || name == "sync" || name == "cipher"
			if required || random.IntN(5) == 0 {
				given[name] = pick(random, values[name]...)
			}
		}
		d := randomDefinition(random)
		format := pick(random, definitionFormats...)
		if err := os.WriteFile(path, []byte(d.file(format)), 0o600); err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprintf("%s of %+v with %s", format, d, flagArgs(given))
		byFlags, flagsErr := parseCheck(t, io.Discard, flagArgs(d.flags(given))...)
		byFile, fileErr := parseCheck(t, io.Discard, append(flagArgs(given), "--workload-from", path)...)
		if flagsErr != nil {
			if fileErr == nil {
				t.Fatalf("%s: only the flags are refused: %v", name, flagsErr)
			}
			continue
		}
		want := byFlags.Profile.Workload
		if fileErr != nil {
			t.Fatalf("%s: only the file is refused: %v", name, fileErr)
		}
		defaultFanout := cmp.Transformer("fanout", func(c workload.ConsumerGroup) [2]any {
			fanout := c.EffectiveFanout()
			c.Fanout = 0
			return [2]any{fanout, fmt.Sprint(c)}
		})
		if diff := cmp.Diff(want, byFile.Profile.Workload, defaultFanout); diff != "" {
			t.Fatalf("%s (-flags +file):\n%s", name, diff)
		}
		notes := strings.Join(slices.Concat(byFile.Notes, byFile.Assumptions), "\n") + "\n"
		for flag := range given {
			compared[flag]++
			if strings.Contains(notes, "--"+flag+"\n") || strings.Contains(notes, flag+" unknown") {
				t.Fatalf("%s: a note contradicts --%s:\n%s", name, flag, notes)
			}
		}
	}
	for name := range values {
		if compared[name] < combinations/50 {
			t.Errorf("--%s was compared only %d times", name, compared[name])
		}
	}
}

// A profile of a staging stream, in which only the rate and the size are changed, gives the same workload as flags.
func TestEditedProfileAndFlagsAgree(t *testing.T) {
	t.Parallel()
	for _, d := range []definition{
		{kind: workload.KindStream, streams: 1, replicas: 3},
		{kind: workload.KindStream, streams: 1, replicas: 3, maxAgeHours: 168},
	} {
		for _, format := range definitionFormats {
			file := tempFile(t, "stream.json", d.file(format))
			text, err := executeRoot(t, "profiles", "show", "raft", "--workload-from", file, "--sync=default", "--cipher=none")
			if err != nil {
				t.Fatal(err)
			}
			text = regexp.MustCompile(`(?m) rate: .*`).ReplaceAllString(text, " rate: 1250")
			text = regexp.MustCompile(`(?m) size: .*`).ReplaceAllString(text, " size: 16KiB")
			byFlags, err := parseCheck(t, io.Discard, flagArgs(d.flags(map[string]string{"rate": "1250", "size": "16KiB"}))...)
			if err != nil {
				t.Fatal(err)
			}
			requireReproduced(t, "--profile "+tempFile(t, "mine.yaml", text), byFlags.Profile.Workload)
		}
	}
}

// Each file in testdata/definitions gets its answer, or a refusal that names the fix.
func TestDefinitionFiles(t *testing.T) {
	t.Parallel()
	const dir = "testdata/definitions"
	const server = " --sync default --cipher none"
	unused := map[string]bool{}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		unused[entry.Name()] = true
	}
	recommendation := func(line string) (string, error) {
		args := []string{"plan", "--requirements"}
		for _, arg := range strings.Fields(line) {
			if _, err := os.Stat(filepath.Join(dir, arg)); err == nil {
				delete(unused, arg)
				arg = filepath.Join(dir, arg)
			}
			args = append(args, arg)
		}
		text, err := executeRoot(t, args...)
		return strings.Join(strings.Fields(text+command.ErrorText(err)), " "), err
	}
	for _, tt := range []struct {
		line   string
		sameAs string // flags that give the same requirements
		code   int
		want   []string
	}{
		{
			"--workload-from new-unlimited.json --rate 1250 --size 16KiB" + server,
			"--streams 1 --consumers 2 --rate 1250 --size 16KiB", command.ExitPass, []string{"The size is unknown"},
		},
		{
			"--workload-from staging-stream.json --rate 10k --size 1KiB" + server,
			"--streams 1 --consumers 2 --rate 10k --stream-config max_age=7d", command.ExitPass, []string{"8,882 GiB"},
		},
		{
			"--workload-from nack.yaml --rate 100" + server,
			"--streams 1 --consumers 1 --rate 100 --stream-config max_age=7d,max_bytes=50GiB", command.ExitPass,
			[]string{"73 GiB", "(R3), 1 consumer", "Assumes Messages of 1 KiB in ORDERS; set --size."},
		},
		{
			"--workload-from stream-definition.json --rate 100" + server,
			"--streams 1 --consumers 0 --rate 100 --stream-config max_bytes=50GiB", command.ExitPass,
			[]string{"No consumers on ORDERS, although they decide the IOPS"},
		},
		{
			"--workload-from stream-definition.json --workload-from consumer-requests.json --rate 100" + server,
			"--streams 1 --consumers 40 --fanout 40 --rate 100 --stream-config max_bytes=50GiB", command.ExitPass, nil,
		},
		{
			"--workload-from stream-definition.json --workload-from consumer-definition.json --rate 100" + server,
			"--streams 1 --consumers 1 --rate 100 --stream-config max_bytes=50GiB", command.ExitPass, nil,
		},
		{
			"--workload-from kv-definition.json --rate 100 --size 8KiB --keys 200000 --memory-limit 1GiB" + server,
			"--kind kv --streams 1 --replicas 1 --consumers 0 --rate 100 --size 8KiB --keys 200000 --memory-limit 1GiB " +
				"--stream-config max_bytes=2GiB", command.ExitPass, []string{"No gets from KV_carts"},
		},
		{
			"--workload-from kv-definition.json --rate 100" + server,
			"--kind kv --streams 1 --replicas 1 --consumers 0 --rate 100 --stream-config max_bytes=2GiB", command.ExitPass,
			[]string{"10,000 keys; set their number with --keys"},
		},
		{
			"--workload-from pending.yaml --rate 100" + server,
			"--streams 1 --consumers 1 --rate 100 --stream-config max_age=24h", command.ExitPass, []string{"That consumers ack within 1 s"},
		},
		{
			"--workload-from pending-in-memory.yaml --rate 100" + server,
			"--streams 1 --consumers 1 --rate 100 --stream-config max_age=24h --consumer-config mem_storage=true", command.ExitPass, nil,
		},
		{
			"--workload-from mqtt-consumer.json --rate 10" + server,
			"--kind interest --streams 1 --replicas 1 --consumers 1 --rate 10", command.ExitPass, nil,
		},
		{
			"--workload-from two-streams.yaml --rate 100" + server, "", command.ExitPass,
			[]string{"EVENTS: 50 msg/s", "REINDEX: 50 msg/s", "The same rate for EVENTS, REINDEX;"},
		},
		{
			"--workload-from upper-case-extension --rate 100" + server,
			"--streams 2 --consumers 2 --rate 100 --stream-config max_age=7d", command.ExitPass, nil,
		},
		{"--workload-from non-latin-streams.json --rate 100" + server, "", command.ExitPass, []string{"For ЗАЯВКИ"}},
		{"--workload-from jsz-same-account-name.json --cipher none", "", command.ExitPass, []string{"435 GiB"}},
		{"--workload-from jsz-distinct-account-names.json --cipher none", "", command.ExitPass, []string{"435 GiB"}},
		{"--workload-from stream-list-incomplete.json" + server, "", command.ExitUsage, []string{"did not respond: BIG1, BIG2"}},
		{"--workload-from nack-days.yaml --rate 100" + server, "", command.ExitUsage, []string{"spec.maxAge", "168h"}},
		{"--workload-from streams.tf", "", command.ExitUsage, []string{"Terraform", "--workload-from nats://HOST", "--stream-config"}},
		{"--workload-from kv-definition.json", "", command.ExitUsage, []string{"--rate MSG/S", "--sync", "--cipher", "--size"}},
		{"--workload-from stream-definition.json", "", command.ExitUsage, []string{"--rate MSG/S", "set --consumers"}},
		{"--kind kv --stream-config max_bytes=2GiB", "", command.ExitPass, []string{"10,000 keys; set their number with --keys"}},
		{"--kind workqueue --stream-config max_age=7d,max_msgs_per_subject=1", "", command.ExitPass, []string{"10,000 subjects, whose"}},
		{"--workload-from nack.yaml kv-definition.json", "", command.ExitUsage, []string{"repeat it for each file"}},
		{"--profile nack.yaml", "", command.ExitUsage, []string{"pass them to --workload-from"}},
		{"--workload-from consumer-definition.json", "", command.ExitUsage, []string{"consumer billing: its stream is missing"}},
		{"--workload-from nack-spec.json", "", command.ExitUsage, []string{"nack-spec.json: stream ORDERS: maxAge is a key of NACK"}},
		{"--workload-from values.yaml", "", command.ExitUsage, []string{"helm template CHART -f testdata/definitions/values.yaml"}},
		{"--nats-config values.yaml", "", command.ExitUsage, []string{"helm template nats nats/nats -f VALUES"}},
		{
			"--nats-config account-limit.conf --streams 1 --stream-config max_bytes=10GiB --fail-on warn", "", command.ExitFail,
			[]string{"Raise max_file of account APP to at least 30GiB"},
		},
		{"--nats-config account-limit.conf --streams 1 --stream-config max_bytes=6GiB", "", command.ExitPass, []string{"PASS Prediction"}},
		{"--nats-config store-dir-variable.conf", "--sync always", command.ExitPass, nil},
		{"--profile five-servers.yaml", "", command.ExitPass, []string{"on each server that holds all 62 streams"}},
		{"--profile five-servers.yaml --rate 4k", "", command.ExitPass, []string{"r3: 2,900 msg/s", "r1: 1,000 msg/s", "kv: 100 msg/s"}},
		// The first stream stays below its limit per subject. The second reaches it, and its requirements name the fix.
		{"--profile unreached-limit.yaml", "", command.ExitPass, []string{"1 stream (R1)"}},
		{"--profile device-history.yaml", "", command.ExitPass, []string{"write their keys in turn, set working_set"}},
	} {
		got, err := recommendation(tt.line)
		if command.ExitCode(err) != tt.code {
			t.Errorf("%s: exit code %d, want %d: %s", tt.line, command.ExitCode(err), tt.code, got)
		}
		if tt.sameAs != "" {
			byFlags, _ := recommendation(tt.sameAs)
			answer := answerOf(t, byFlags)
			required, _, _ := strings.Cut(answer, " Assumes ")
			tt.want = append(tt.want, required)
		}
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q is missing:\n%s", tt.line, want, got)
			}
		}
	}
	if len(unused) > 0 {
		t.Errorf("no test reads %v", slices.Sorted(maps.Keys(unused)))
	}
}
