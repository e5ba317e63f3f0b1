package storedir

import (
	"testing"
	"time"
)

// TestCounter counts two blocks: five messages at 1 s to 5 s, then a tombstone of the
// second and three messages at 6 s to 8 s, of two subjects in turn and 100 bytes each.
func TestCounter(t *testing.T) {
	at := func(seq uint64) message { return message{seq, int64(seq) * 1e9, seq % 2, 100} }
	first := contents{messages: []message{at(1), at(2), at(3), at(4), at(5)}, last: 5}
	second := contents{messages: []message{at(6), at(7), at(8)}, tombstones: []uint64{2}, last: 8}
	now := time.Unix(10, 0)
	for name, test := range map[string]struct {
		limits *Config
		state  *State
		want   Counted // Subjects apart
	}{
		"no limits":                {nil, nil, Counted{Msgs: 7, Bytes: 700, First: 1, Last: 8, Deleted: 1}},
		"max_msgs":                 {&Config{Discard: "old", MaxMsgs: 4}, nil, Counted{Msgs: 4, Bytes: 400, First: 5, Last: 8}},
		"max_msgs, over a delete":  {&Config{Discard: "old", MaxMsgs: 7}, nil, Counted{Msgs: 7, Bytes: 700, First: 1, Last: 8, Deleted: 1}},
		"max_bytes":                {&Config{Discard: "old", MaxBytes: 399}, nil, Counted{Msgs: 3, Bytes: 300, First: 6, Last: 8}},
		"max_bytes, new ones drop": {&Config{Discard: "new", MaxBytes: 399}, nil, Counted{Msgs: 7, Bytes: 700, First: 1, Last: 8, Deleted: 1}},
		"max_age":                  {&Config{MaxAge: 6 * time.Second}, nil, Counted{Msgs: 4, Bytes: 400, First: 5, Last: 8}},
		"max_msgs_per_subject":     {&Config{MaxMsgsPer: 2}, nil, Counted{Msgs: 4, Bytes: 400, First: 5, Last: 8}},
		"all over max_age":         {&Config{MaxAge: time.Second}, nil, Counted{First: 9, Last: 8}},
		"a state file ahead":       {nil, &State{Known: true, Last: 11}, Counted{Msgs: 7, Bytes: 700, First: 1, Last: 11, Deleted: 4}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCounter(test.limits, now)
			c.block(second)
			c.block(first)
			got := *c.result(test.state)
			if got.Subjects == nil || *got.Subjects > 2 || (*got.Subjects == 0) != (got.Msgs == 0) {
				t.Errorf("subjects %v", got.Subjects)
			}
			if got.Subjects = nil; got != test.want {
				t.Errorf("%+v, want %+v", got, test.want)
			}
		})
	}
}

// TestCounterEnds: tombstones alone keep the last sequence, an erased record is a delete,
// and where subjects are too many, their limit is not guessed.
func TestCounterEnds(t *testing.T) {
	c := newCounter(nil, time.Now())
	c.block(contents{tombstones: []uint64{41, 77, 3}})
	if got := *c.result(nil); got.First != 78 || got.Last != 77 || got.Msgs != 0 {
		t.Errorf("a block of tombstones alone: %+v", got)
	}
	var in contents
	for seq := range uint64(4) {
		in.add(record{seq: seq + 10, length: 50})
	}
	in.add(record{seq: 14 | 1<<63, length: 50})
	in.add(record{seq: 12, length: 50}) // one that came before
	c = newCounter(nil, time.Now())
	c.block(in)
	if got := *c.result(nil); got.Msgs != 4 || got.First != 10 || got.Last != 14 || got.Deleted != 1 {
		t.Errorf("with an erased record at the end: %+v", got)
	}
	for _, limit := range []int64{0, 1} {
		c = newCounter(&Config{MaxMsgsPer: limit}, time.Now())
		for i := range uint64(MostSubjects + 2) {
			c.block(contents{messages: []message{{seq: MostSubjects + 2 - i, written: time.Now().UnixNano(), subject: i, size: 40}}})
		}
		got := c.result(nil)
		if (got == nil) != (limit == 1) || got != nil && (got.Subjects != nil || got.Msgs != MostSubjects+2) {
			t.Errorf("too many subjects, limit %d: %+v", limit, got)
		}
	}
}
