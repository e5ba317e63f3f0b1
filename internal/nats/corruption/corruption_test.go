package corruption

import (
	"errors"
	"syscall"
	"testing"
)

func TestSigns(t *testing.T) {
	for text, want := range map[string]bool{
		"start Raft group: raft: corrupt peer state":              true,
		"Snapshot corrupt, checksums did not match":               true,
		"malformed or corrupt message in 1.blk: invalid checksum": true,
		"Critical write error: open 2.blk: bad message":           true,
		"chacha20poly1305: message authentication failed":         true,

		"write state of stream: corrupt state file":                  false,
		"Stream state too short (0 bytes)":                           false,
		"Stream state outdated, found extra blocks, will rebuild":    false,
		"loadBlock error: message block data missing":                false,
		"indexCacheBuf corrupt state in 1.blk: mb.first 3 mb.last 1": false,
		"Corrupt WAL, will truncate":                                 false,
		"open /mnt/corrupt/bad message: permission denied":           false,
	} {
		var log Log
		log.Add(text)
		returned := Is(errors.New(text))
		if returned != want || Is(log.Err()) != want {
			t.Errorf("%q: returned: %v, logged: %v; want %v", text, returned, log.Err(), want)
		}
	}
}

func TestOtherCauses(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EMFILE, syscall.ENOENT} {
		if Is(errors.Join(Err, cause)) {
			t.Errorf("damage after %q is blamed on the volume", cause)
		}
	}
	var log Log
	log.Add("Critical write error: " + syscall.ENOSPC.Error())
	log.Add("indexCacheBuf corrupt record state in 1.blk")
	if err := log.Err(); err != nil {
		t.Errorf("on a full volume: %v", err)
	}
}

func TestRedact(t *testing.T) {
	for text, want := range map[string]string{
		"(slen 2 rl 3 buf [115 101]) and more":    "(slen 2 rl 3 buf …) and more",
		"(slen 2 rl 3 buf [115 10":                "(slen 2 rl 3 buf …",
		`checksums do not match "secret" vs "0a"`: "checksums do not match …",
	} {
		if got := Redact(text); got != want {
			t.Errorf("Redact(%q) = %q, want %q", text, got, want)
		}
	}
}
