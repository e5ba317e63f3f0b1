package store

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/storedir"
)

var now = time.Date(2026, 11, 27, 12, 0, 0, 0, time.UTC)

// healthyFacts describes a store with one replicated stream.
func healthyFacts() *Facts {
	s := storedir.Stream{Account: "A", Name: "S", Config: &storedir.Config{Replicas: 3, Retention: "limits", Compression: "none"}}
	s.Log = storedir.Log{Blocks: 10, BlockBytes: 80 << 20, FirstBlock: 1, LastBlock: 10, LastWrite: now}
	s.Log.State = &storedir.State{Size: 1000, Written: now, Decoded: true, Totals: storedir.Totals{Msgs: 5, First: 1, Last: 5}}
	return &Facts{
		Store: &storedir.Store{Dir: "jetstream", ReadAt: now, Bytes: 81 << 20, Files: 13, Streams: []storedir.Stream{s}},
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// diagnose analyzes f after a JSON round trip. It returns the report and its outcome in the form
// "SEVERITY ANSWER [KIND]: FINDING...".
func diagnose(t *testing.T, f *Facts) (*diagnosis.Report, string) {
	t.Helper()
	data, err := json.Marshal(f)
	must(t, err)
	var decoded Facts
	must(t, json.Unmarshal(data, &decoded))
	a := Analyze(&decoded, now)
	if diff := cmp.Diff(Analyze(f, now), a); diff != "" {
		t.Errorf("the JSON round trip changes the analysis:\n%s", diff)
	}
	for _, finding := range a.Findings {
		if err := finding.Validate(); err != nil || len(finding.Evidence) > 4 {
			t.Errorf("invalid finding %+v: %v", finding, err)
		}
	}
	r := diagnosis.New(diagnosis.Node{Name: "host"}, a)
	outcome := strings.TrimSpace(r.Severity.String()+" "+string(r.Storage)+" "+string(r.Kind)) + ":"
	for _, finding := range r.Findings {
		outcome += " " + finding.ID
	}
	return r, outcome
}

func render(t *testing.T, r *diagnosis.Report) string {
	t.Helper()
	var b bytes.Buffer
	must(t, r.Page(true).Text(&b))
	return b.String()
}

func TestChecks(t *testing.T) {
	type stream = storedir.Stream
	one := storedir.List{Count: 1, Items: []storedir.Item{{Path: "A/streams/S/meta.inf", Reason: "reason"}}}
	for name, test := range map[string]struct {
		change func(*Facts, *stream)
		want   string
	}{
		"healthy":           {func(*Facts, *stream) {}, "clear none:"},
		"no files":          {func(f *Facts, _ *stream) { f.Store = &storedir.Store{} }, "unknown unknown:"},
		"I/O error":         {func(f *Facts, _ *stream) { f.Store.IOErrors = one }, "failing yes io-error: store-io-error"},
		"unreadable":        {func(f *Facts, _ *stream) { f.Store.Unreadable = one }, "unknown unknown: files-unreadable"},
		"count only":        {func(f *Facts, _ *stream) { f.Store.Damaged.Count = 5000 }, "failing yes damaged: files-damaged"},
		"meta group lost":   {func(f *Facts, _ *stream) { f.Store.LostMeta = one }, "failing yes damaged: meta-group-lost"},
		"denied, inferred":  {func(f *Facts, _ *stream) { f.Store.Denied = one }, "warning yes permission: files-denied"},
		"denied, known":     {func(f *Facts, _ *stream) { f.Store.Denied, f.Store.UserKnown = one, true }, "failing yes permission: files-denied"},
		"denied to us, too": {func(f *Facts, _ *stream) { f.Store.Denied, f.Store.Unreadable = one, one }, "failing yes permission: files-denied files-unreadable"},
		"slow reads": {func(f *Facts, _ *stream) {
			f.Store.Deep = &storedir.VerifyStats{SkippedBlocks: 3, Slowdown: &storedir.Slowdown{Initial: time.Millisecond, Final: time.Second}}
		}, "unknown yes slow: store-reads-slow files-unreadable"},
		"key rewritten":           {func(_ *Facts, s *stream) { s.KeyRewritten = true }, "failing likely damaged: key-rewritten"},
		"looks compressed":        {func(_ *Facts, s *stream) { s.Log.AmbiguousBlocks = 1 }, "warning none: block-looks-compressed"},
		"looks compressed, fixed": {func(f *Facts, s *stream) { s.Log.AmbiguousBlocks, f.ServerVersion = 1, "2.14.7" }, "clear none:"},
		"absent block":            {func(_ *Facts, s *stream) { s.Log.State.AbsentBlocks = 1 }, "unknown unknown: blocks-absent"},
		"gap after deletes":       {func(_ *Facts, s *stream) { s.Log.State.Stale, s.Log.State.Last, s.Log.Blocks = true, 500, 9 }, "clear none:"},
		"gap in a bucket":         {func(_ *Facts, s *stream) { s.Log.State, s.Log.Blocks, s.Config.AllowRollup = nil, 9, true }, "clear none:"},
		"behind its snapshot": {func(f *Facts, s *stream) {
			s.Group, f.Store.Groups = "G", []storedir.Group{{Name: "G", Snapshot: &storedir.Snapshot{Stream: &storedir.Totals{Last: 9}}}}
		}, "unknown unknown: blocks-absent"},
		"work queue ends before its consumer": {func(_ *Facts, s *stream) {
			s.Config.Retention, s.Config.Replicas, s.Log.State, s.Log.Counted = "workqueue", 1, nil, &storedir.Totals{Msgs: 1, Last: 8}
			s.Consumers = []storedir.Consumer{{State: &storedir.ConsumerState{DeliveredConsumer: 9, DeliveredStream: 9}}}
		}, "clear none:"},
		"state 2 minutes old": {func(_ *Facts, s *stream) { s.Log.State.Stale, s.Log.State.Written = true, now.Add(-2*time.Minute) }, "clear none:"},
		"state 3 hours old":   {func(_ *Facts, s *stream) { s.Log.State.Stale, s.Log.State.Written = true, now.Add(-3*time.Hour) }, "clear none: state-file-stale"},
		"many subjects":       {func(_ *Facts, s *stream) { s.Log.State.Subjects = 1_000_001 }, "clear none: state-file-skipped"},
		"many deletes":        {func(_ *Facts, s *stream) { s.Log.State.Last = 2_000_000 }, "clear none: state-file-skipped"},
		"small blocks":        {func(_ *Facts, s *stream) { s.Log.Blocks = 5000 }, "clear none: small-blocks"},
		"encrypted blocks":    {func(_ *Facts, s *stream) { s.Log.EncryptedBlocks = 2000 }, "clear none: encrypted-blocks"},
		"800 groups":          {func(f *Facts, _ *stream) { f.Store.Groups = make([]storedir.Group, 800) }, "clear none:"},
		"801 groups":          {func(f *Facts, _ *stream) { f.Store.Groups = make([]storedir.Group, 801) }, "clear none: many-raft-groups"},
		"801 groups, 2.14.4":  {func(f *Facts, _ *stream) { f.Store.Groups, f.ServerVersion = make([]storedir.Group, 801), "2.14.4" }, "clear none:"},
		"large consumer":      {func(_ *Facts, s *stream) { s.Consumers = []storedir.Consumer{{}, {StateBytes: 58 << 20}} }, "clear none: consumer-state-large"},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthyFacts()
			test.change(f, &f.Store.Streams[0])
			r, got := diagnose(t, f)
			if got != test.want {
				t.Errorf("got %q, want %q:\n%s", got, test.want, render(t, r))
			}
			if urgent := len(r.Urgent) > 0; urgent != strings.Contains(got, "meta-group-lost") {
				t.Errorf("urgent warnings: %q", r.Urgent)
			}
		})
	}
}

func TestOverview(t *testing.T) {
	f := healthyFacts()
	s := &f.Store.Streams[0]
	s.Cipher, s.Log.EncryptedBlocks, s.Log.State.Stale, s.Consumers = storedir.AES, 10, true, make([]storedir.Consumer, 43)
	r, _ := diagnose(t, f)
	text := strings.Join(strings.Fields(render(t, r)), " ")
	for _, want := range []string{"1 stream, 43 consumers, 0 Raft groups", "10 blocks, encrypted (aes)", "after a kill, reads 10 blocks (80.0 MiB)", "loss within encrypted streams"} {
		if !strings.Contains(text, want) {
			t.Errorf("missing %q in:\n%s", want, text)
		}
	}
}

func TestControlCharactersAreEscaped(t *testing.T) {
	const name = "\x1b[31mred\x07\u202e"
	f := healthyFacts()
	f.Store.Streams[0].Name, f.Store.Streams[0].Log.EmptyBlocks, f.Store.Groups = name, 1, []storedir.Group{{Name: name}}
	f.Store.Unreadable = storedir.List{Count: 1, Items: []storedir.Item{{Path: name}}}
	r, _ := diagnose(t, f)
	if text := render(t, r); strings.ContainsAny(text, "\x1b\x07\u202e") || !strings.Contains(text, "red") {
		t.Errorf("got %q", text)
	}
}
