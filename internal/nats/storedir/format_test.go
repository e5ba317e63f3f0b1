package storedir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/klauspost/compress/s2"
)

// withChecksum returns body followed by its nats-server checksum for key.
func withChecksum(key string, body []byte) []byte {
	h := newHash(key)
	h.Write(body)
	return h.Sum(bytes.Clone(body))
}

// stateFile returns the state of stream S: one subject and one block, with sequences 1 and 3.
func stateFile(version byte) []byte {
	u, v := binary.AppendUvarint, binary.AppendVarint
	b := []byte{stateMagic, version}
	b = v(u(u(u(b, 2), 90), 1), 1e18)           // messages, bytes, first sequence and time
	b = v(u(b, 3), 1e18+5)                      // last sequence and time
	b = append(u(u(b, 1), 3), "a.b"...)         // one subject
	b = u(u(u(b, 2), 1), 1)                     // its messages, first and last block
	b = u(b, 1)                                 // one block
	b = v(u(v(u(u(u(b, 1), 120), 1), 0), 3), 5) // index, bytes, first, last
	b = u(b, 1)                                 // deleted
	b = append(b, make([]byte, min(version, 3)-1)...)
	words, setVersion := 32, byte(2)
	if version == 1 {
		words, setVersion = 64, 1
	}
	b = append(b, 22, setVersion, 1, 0, 0, 0, 1, 0, 0, 0)
	b = append(b, make([]byte, 8+8*words+2)...)
	return withChecksum("S", append(u(b, 1), "checksum"...))
}

// decodeStateBytes decodes a plaintext state file of stream S.
func decodeStateBytes(data []byte) (*State, error) {
	return decodeState(bytes.NewReader(data), int64(len(data)), "S", false, func(blockEntry) bool { return false })
}

func TestStateVersions(t *testing.T) {
	for version := byte(1); version <= maxStateVersion; version++ {
		data := stateFile(version)
		s, err := decodeStateBytes(data)
		must(t, err)
		wrongCounts := s.Totals != (Totals{2, 90, 1, 3}) || s.Deleted() != 1 || s.Subjects != 1
		wrongBlocks := s.Blocks != 1 || s.lastBlock != 1 || string(s.lastChecksum[:]) != "checksum"
		if wrongCounts || wrongBlocks {
			t.Errorf("version %d: got %+v", version, s)
		}
		for size := range data {
			if _, err := decodeStateBytes(data[:size]); !isDamage(err) {
				t.Errorf("version %d truncated to %d bytes: got %v", version, size, err)
			}
		}
	}
	if _, err := decodeStateBytes(stateFile(maxStateVersion + 1)); !errors.Is(err, errNewerFormat) {
		t.Errorf("newer version: got %v", err)
	}
}

func TestReadErrorIsNotDamage(t *testing.T) {
	for _, n := range []int{0, 10, 25} {
		failAfter := func(data []byte) io.Reader {
			return io.MultiReader(bytes.NewReader(data[:n]), iotest.ErrReader(syscall.EIO))
		}
		_, blockErr := scanBlock(failAfter([]byte(emptyRecord("S-1"))), 1000, "S-1", func(record) bool { return true })
		_, stateErr := decodeState(failAfter(stateFile(1)), 1000, "S", false, func(blockEntry) bool { return false })
		_, snapshotErr := decodeSnapshot(failAfter(make([]byte, 100)), 1000, "G")
		for _, err := range []error{blockErr, stateErr, snapshotErr} {
			if !isIOError(err) {
				t.Errorf("EIO after %d bytes: got %v", n, err)
			}
		}
	}
}

func TestDecompressionBomb(t *testing.T) {
	rec := make([]byte, 1<<20-checksumSize)
	binary.LittleEndian.PutUint32(rec, 1<<20)
	h := newHash("S-1")
	h.Write(rec[4:20])
	h.Write(rec[recordHeaderSize:])
	var compressed bytes.Buffer
	w := s2.NewWriter(&compressed)
	_, err := w.Write(h.Sum(rec))
	must(t, errors.Join(err, w.Close()))
	block := append([]byte(compressedMagic+"\x00"), bytes.Repeat(compressed.Bytes(), 1000)...)
	if _, err := scanBlock(bytes.NewReader(block), int64(len(block)), "S-1", func(record) bool { return true }); !errors.Is(err, errTooLarge) {
		t.Errorf("got %v, want errTooLarge", err)
	}
}

func FuzzState(f *testing.F) {
	for version := byte(1); version <= maxStateVersion; version++ {
		data := stateFile(version)
		f.Add(data[:len(data)-checksumSize])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		s, err := decodeStateBytes(withChecksum("S", body))
		if (s == nil) == (err == nil) || s != nil && s.Subjects+s.Blocks > uint64(len(body)) {
			t.Errorf("got %+v, %v", s, err)
		}
	})
}

func FuzzConsumerState(f *testing.F) {
	f.Add([]byte("\x16\x02\x01\x01\x06\x06\x01\x02\x00\x00\x00\x00"))
	f.Add([]byte("\x16\x01\x01\x01\x06\x06\x00\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := parseConsumerState(data)
		if (s == nil) == (err == nil) || s != nil && s.Pending > uint64(len(data)) {
			t.Errorf("got %+v, %v", s, err)
		}
	})
}

func FuzzRaftFiles(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x00\x00\x00\x006DVFpukC"))
	f.Add(append(make([]byte, snapshotHeaderSize), s2.Encode(nil, []byte(`[{"stream":{"name":"S"},"consumers":[{}]}]`))...))
	f.Fuzz(func(t *testing.T, data []byte) {
		if n, err := parsePeerCount(data); err == nil && n*8 > len(data) {
			t.Errorf("%d peers in %d bytes", n, len(data))
		}
		snapshot := withChecksum("G", data)
		if _, err := decodeSnapshot(bytes.NewReader(snapshot), int64(len(snapshot)), "G"); (err == nil) != (len(snapshot) >= minSnapshotSize) {
			t.Errorf("snapshot with a valid checksum: got %v", err)
		}
		newAssignments().load(snapshot)
	})
}

func FuzzBlock(f *testing.F) {
	f.Add(make([]byte, 64))
	f.Add([]byte("cmp\x01\x20\xff\x06\x00\x00S2sTwO12345678"))
	f.Add([]byte(emptyRecord("S-1")))
	f.Fuzz(func(t *testing.T, data []byte) {
		var contents blockContents
		offset, err := scanBlock(bytes.NewReader(data), int64(len(data)), "S-1", contents.add)
		stoppedEarly := err == nil && offset != int64(len(data)) && !bytes.HasPrefix(data, []byte(compressedMagic))
		if err != nil && !isDamage(err) || stoppedEarly {
			t.Errorf("got offset %d, %v for %d bytes", offset, err, len(data))
		}
		c := newMsgCounter(nil, time.Time{})
		c.add(contents)
		if got := c.totals(nil); got.Msgs > uint64(contents.records) || got.Msgs > 0 && got.Last < got.First {
			t.Errorf("got %+v for %d records", got, contents.records)
		}
	})
}
