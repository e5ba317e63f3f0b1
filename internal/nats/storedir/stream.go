package storedir

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"time"
)

const (
	maxMetaSize = 16 << 20
	// copySkew is how far apart the times of adjacent files can be in a copy that does not preserve them.
	copySkew = time.Second
)

// readStreams reads the streams in d, an account's streams directory.
func (r *reader) readStreams(d directory, account string) {
	r.listAssets(d, func(name string, info fs.FileInfo) {
		if r.persists(info, func() bool { return d.missing(name+"/meta.inf") && !d.missing(name) }) {
			r.store.Leftovers.add(d.join(name), "stream directory without meta.inf, which nats-server ignores")
		}
		r.readStable(d, name+"/msgs", func() bool {
			r.enter(d, name, func(d directory) { r.readStream(d, Stream{Account: account, Name: name}) })
			return false
		})
	})
}

// readStream completes s from its directory d and adds it to the store.
func (r *reader) readStream(d directory, s Stream) {
	files, bytes := r.store.Files, r.store.Bytes
	var keyTime, metaTime time.Time
	r.list(d, func(name string, info fs.FileInfo) {
		switch name {
		case "meta.inf":
			metaTime = info.ModTime()
		case "meta.key":
			s.Cipher, keyTime = cipherForKeySize(info.Size()), info.ModTime()
		case "meta.sum", "msgs", "obs", "sources.db":
		case "batches":
			r.enter(d, name, r.countFiles)
		default:
			r.addLeftover(d, info)
		}
	})
	encrypted := s.Cipher != Plain
	s.KeyRewritten = encrypted && !metaTime.IsZero() && keyTime.Sub(metaTime) > copySkew
	r.readMeta(d, "msgs", func(data []byte) (err error) {
		// meta.inf can be plaintext next to a key while the server converts the stream.
		if s.Config, err = parseConfig(data); encrypted {
			err = nil
		}
		return cmp.Or(r.verifyMeta(d, s.Name, data), err)
	})
	// Consumers are read first, so that none is ahead of the log on a running server.
	r.enter(d, "obs", func(d directory) { r.readConsumers(d, &s) })
	r.readLog(d, &s.Log, logOwner{s.Name, encrypted, s.Config, metaTime})
	s.Files, s.Bytes = r.store.Files-files, r.store.Bytes-bytes
	r.store.Streams = append(r.store.Streams, s)
}

// readMeta parses the meta.inf of a stream or consumer whose data is in the entry dependent.
// nats-server loads neither without meta.inf and meta.sum (EnableJetStream in jetstream.go).
func (r *reader) readMeta(d directory, dependent string, parse func([]byte) error) {
	for _, name := range []string{"meta.inf", "meta.sum"} {
		r.report(d.join(name), r.requireFile(d, name, dependent))
	}
	r.parseFile(d, "meta.inf", maxMetaSize, parse)
}

// verifyMeta checks that meta.sum, if present, matches meta or its staged replacement
// (recoverStagedMeta in filestore.go, since 2.14.11 and 2.15.4).
func (r *reader) verifyMeta(d directory, key string, meta []byte) error {
	sum, err := r.readFile(d, "meta.sum", maxMetaSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil || string(sum) == metaChecksum(key, meta) {
		return err
	}
	if staged, err := r.readFile(d, "meta.inf.new", maxMetaSize); err == nil && string(sum) == metaChecksum(key, staged) {
		return nil
	}
	return damageError("does not match meta.sum")
}

// metaChecksum returns the expected content of meta.sum for the content of a meta.inf.
func metaChecksum(key string, meta []byte) string {
	h := newHash(key)
	h.Write(meta)
	return hex.EncodeToString(h.Sum(nil))
}

// cipherForKeySize infers the cipher from the size of meta.key in bytes.
func cipherForKeySize(size int64) Cipher {
	switch size {
	case 72:
		return ChaCha
	case 64:
		return AES
	}
	return Unknown
}

// parseConfig decodes a stream's JSON configuration. Its error never quotes the data.
func parseConfig(data []byte) (*Config, error) {
	var c Config
	if json.Unmarshal(data, &c) != nil { // the error could quote the file
		return nil, damageError("invalid JSON, or encrypted and meta.key is missing")
	}
	c.Compression = cmp.Or(c.Compression, "none")
	return &c, nil
}
