package storedir

import (
	"testing"
	"time"
)

// The log has eight messages of 100 bytes, written at 1 s to 8 s on two alternating subjects.
// The second message is deleted.
func TestCounter(t *testing.T) {
	var older, newer blockContents
	newer.add(record{seq: 2 | tombstoneFlag})
	for seq := uint64(1); seq <= 8; seq++ {
		[]*blockContents{&older, &newer}[seq/6].add(record{seq, int64(seq) * 1e9, seq % 2, 100})
	}
	for name, test := range map[string]struct {
		limits *Config
		state  *State
		want   Totals
	}{
		"no limits":            {nil, nil, Totals{7, 700, 1, 8}},
		"max_msgs":             {&Config{Discard: "old", MaxMsgs: 4}, nil, Totals{4, 400, 5, 8}},
		"max_msgs with delete": {&Config{Discard: "old", MaxMsgs: 7}, nil, Totals{7, 700, 1, 8}},
		"max_bytes":            {&Config{Discard: "old", MaxBytes: 399}, nil, Totals{3, 300, 6, 8}},
		"discard new":          {&Config{Discard: "new", MaxBytes: 399}, nil, Totals{7, 700, 1, 8}},
		"max_age":              {&Config{MaxAge: 6 * time.Second}, nil, Totals{4, 400, 5, 8}},
		"max_msgs_per_subject": {&Config{MaxMsgsPerSubject: 2}, nil, Totals{4, 400, 5, 8}},
		"all expired":          {&Config{MaxAge: time.Second}, nil, Totals{0, 0, 9, 8}},
		"state file is ahead":  {nil, &State{Totals: Totals{Last: 11}}, Totals{7, 700, 1, 11}},
	} {
		c := newMsgCounter(test.limits, time.Unix(10, 0))
		c.add(newer)
		c.add(older)
		if got := *c.totals(test.state); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestCounterLastSequence(t *testing.T) {
	for want, seqs := range map[Totals][]uint64{
		{0, 0, 78, 77}: {41 | tombstoneFlag, 77 | tombstoneFlag, 3 | tombstoneFlag},
		{2, 0, 10, 12}: {10, 11, 12 | erasedFlag, 11},
	} {
		var contents blockContents
		for _, seq := range seqs {
			contents.add(record{seq: seq})
		}
		c := newMsgCounter(nil, time.Now())
		if c.add(contents); *c.totals(nil) != want {
			t.Errorf("%x: got %+v, want %+v", seqs, c.totals(nil), want)
		}
	}
}

func TestCounterSubjectLimit(t *testing.T) {
	c := newMsgCounter(&Config{MaxMsgsPerSubject: 1}, time.Now())
	for i := range uint64(maxSubjects + 2) {
		c.fitsSubject(record{subjectHash: i})
	}
	if got := c.totals(nil); got != nil || len(c.subjects) > maxSubjects+1 {
		t.Errorf("got %+v with %d subjects, want nil", got, len(c.subjects))
	}
}
