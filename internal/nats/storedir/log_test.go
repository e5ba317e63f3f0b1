package storedir

import (
	"testing"
	"time"
)

func TestMustKeep(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		block blockEntry
		log   Log
		owner logOwner
		want  bool
	}{
		"within max_age":   {blockEntry{msgs: 9, firstTime: now}, Log{}, logOwner{config: &Config{MaxAge: time.Hour}}, true},
		"beyond max_age":   {blockEntry{msgs: 9, firstTime: now.Add(-2 * time.Hour)}, Log{}, logOwner{config: &Config{MaxAge: time.Hour}}, false},
		"single message":   {blockEntry{msgs: 1}, Log{}, logOwner{config: &Config{}}, false},
		"per-message TTLs": {blockEntry{msgs: 9}, Log{HasTimers: true}, logOwner{config: &Config{}}, false},
		"newer limits":     {blockEntry{msgs: 9}, Log{}, logOwner{config: &Config{}, configTime: now.Add(time.Minute)}, false},
	} {
		if got := test.owner.mustKeep(test.block, &test.log, now); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// A block counts as lost only if the server cannot have removed it.
func TestLostOrAbsent(t *testing.T) {
	for name, test := range map[string]struct {
		config       Config
		lastBlock    string // missing if empty
		lost, absent int64
	}{
		"one replica":                {Config{}, "....checksum", 1, 0},
		"replicated":                 {Config{Replicas: 3}, "....checksum", 0, 1},
		"async":                      {Config{PersistMode: "async"}, "....checksum", 0, 1},
		"lowered limit":              {Config{MaxMsgs: 5}, "....checksum", 0, 1},
		"appended to":                {Config{}, "....checksum....", 0, 0},
		"replicated, last missing":   {Config{Replicas: 3}, "", 1, 0},
		"all expired":                {Config{MaxAge: time.Hour}, "", 0, 0},
		"all expired, log restarted": {Config{MaxAge: time.Hour}, "...", 0, 0},
	} {
		dir := t.TempDir()
		s := State{Decoded: true, Totals: Totals{Msgs: 9}, lastBlock: 2, lastEntry: blockEntry{bytes: 12}, lastChecksum: [8]byte([]byte("checksum"))}
		if test.config.MaxAge == 0 {
			s.LostBlocks = 1
		}
		if test.lastBlock != "" {
			writeFiles(t, dir, map[string]string{"2.blk": test.lastBlock})
		}
		r, d := openDir(t, dir)
		r.compareLastBlock(d, &Log{Blocks: 1, State: &s}, logOwner{config: &test.config})
		if s.LostBlocks != test.lost || s.AbsentBlocks != test.absent || !s.Stale {
			t.Errorf("%s: got %+v, want stale with %d lost and %d absent", name, s, test.lost, test.absent)
		}
	}
}
