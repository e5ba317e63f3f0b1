// Package corruption decides which errors and log lines show that a volume returned wrong data. It matches
// text, because nats-server exports none of these errors, and only logs some.
//
// It applies to stores that were closed or abandoned. A server that is killed during a write can damage its
// store on a healthy volume, so no probe reopens such a store.
package corruption

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// Err is wrapped in the error for data that differs from what was written.
var Err = errors.New("the volume returned wrong data")

// signs matches the reports of bytes that failed a checksum or could not be decoded.
//
// These also occur on a healthy volume, and must not match:
//
//   - "corrupt state file" of a stream, and "indexCacheBuf corrupt state": the counters in memory disagree
//   - "Stream state too short" or "outdated": index.db was not written, as on a full volume
//   - "loadBlock error", "message block data missing": the block was removed during a read
//   - "Corrupt WAL", "Misaligned WAL", "append entry corrupt": an entry passed its checksum, or came from a peer
var signs = regexp.MustCompile(strings.Join([]string{
	// Linux: EBADMSG and EUCLEAN from the file system, and EILSEQ from the block layer.
	`: bad message\b`,
	`structure needs cleaning`,
	`invalid or incomplete multibyte or wide character`,
	// Blocks.
	`malformed or corrupt message`,
	`indexCacheBuf corrupt record state`,
	`error reading compression reader`,
	// index.db, the metadata of streams and consumers, and Raft's snapshots, commit index and peers.
	`checksums? (did|do) not match`,
	`metafile .*: invalid character`,
	`Error adding consumer .*corrupt state file`,
	`raft: snapshot corrupt`,
	`raft: corrupt peer state`,
	// Encryption.
	`message authentication failed`,
	`unable to recover keys`,
	`Error decrypting our`,
}, "|"))

// otherCauses can leave a store incomplete on a healthy volume.
var otherCauses = []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}

func hasOtherCause(text string) bool {
	return slices.ContainsFunc(otherCauses, func(cause error) bool { return strings.Contains(text, cause.Error()) })
}

// Is reports whether err shows that the volume returned wrong data. It does not if a resource ran out too, or
// if someone removed the files.
func Is(err error) bool {
	if err == nil {
		return false
	}
	text := Redact(err.Error())
	if hasOtherCause(text) || errors.Is(err, fs.ErrNotExist) {
		return false
	}
	return errors.Is(err, Err) || signs.MatchString(text)
}

// Log finds the first sign of wrong data in a server's log. It is not safe for concurrent use.
type Log struct {
	err       error
	exhausted bool // a resource ran out, which explains any later damage
}

// Add examines the next line.
func (l *Log) Add(line string) {
	l.exhausted = l.exhausted || hasOtherCause(line)
	if l.err == nil && !l.exhausted && signs.MatchString(line) {
		l.err = fmt.Errorf("%w: nats-server logged %s", Err, Redact(line))
	}
}

// Err returns an error with the first line that showed wrong data, or nil.
func (l *Log) Err() error { return l.err }

// storedBytes matches where nats-server quotes a damaged file: the rest of a block, or all of meta.sum.
var storedBytes = regexp.MustCompile(`(rl \d+ buf )\[[\d ]*\]?|(checksums do not match )".*`)

// Redact removes the contents of files from an error or a log line. A misplaced block may hold anyone's data.
func Redact(text string) string { return storedBytes.ReplaceAllString(text, "$1$2…") }
