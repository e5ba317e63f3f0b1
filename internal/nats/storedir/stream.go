package storedir

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"
)

func (w *walk) streams(d folder, account string) {
	w.each(d, func(name string, info fs.FileInfo) {
		switch {
		case !info.IsDir():
			w.leftover(d, name, info, "no version writes this file here")
		case strings.HasPrefix(name, "."):
			w.leftover(d, name, info, "a stream that was being deleted")
		case fits(w.opts.Stream, name) && w.keeps(d, name):
			if w.lasts(info, func() bool { return d.lacks(name+"/meta.inf") && !d.lacks(name) }) {
				w.store.Leftovers.add(d.below(name), "a stream's directory without meta.inf: nats-server does not load it", 0)
			}
			w.steady(d, name+"/msgs", func() bool {
				w.within(d, name, func(d folder) { w.stream(d, account, name) })
				return false
			})
		}
	})
}

func (w *walk) stream(d folder, account, name string) {
	seen := w.seen()
	s := Stream{Account: account, Name: name}
	var key bool
	var keyWritten, metaWritten time.Time
	w.each(d, func(entry string, info fs.FileInfo) {
		switch entry {
		case "meta.inf":
			metaWritten = info.ModTime()
		case "meta.key":
			key, s.Cipher, keyWritten = true, cipherOf(info.Size()), info.ModTime()
		case "meta.sum", "msgs", "obs":
		case "sources.db":
			w.indexes(d, &s.Log, entry, info)
		case "batches":
			w.within(d, entry, w.countAll)
		default:
			w.leftover(d, entry, info, streamLeftover(entry))
		}
	})
	s.Configured = metaWritten
	s.KeyRewritten = key && !metaWritten.IsZero() && keyWritten.Sub(metaWritten) > copiedWithin
	var open func([]byte) ([]byte, error)
	if key && w.opts.Decrypt != nil {
		w.bytes(d, "meta.key", maxMeta, func(key []byte) error {
			open = func(sealed []byte) ([]byte, error) { return w.opts.Decrypt(account, name, key, sealed) }
			return nil
		})
	}
	w.meta(d, "msgs", func(data []byte) (err error) {
		plain := data
		if open != nil {
			plain, err = open(data)
		}
		if err == nil {
			s.Config, err = parseConfig(plain, key)
		}
		return cmp.Or(w.summed(d, name, data), err)
	})
	var maxMessage int64 = maxRecord
	if s.Config != nil {
		s.Log.BlockSize, maxMessage = s.Config.blockSize(key), s.Config.messageSize()
	}
	w.within(d, "obs", func(d folder) { w.consumers(d, &s) }) // first: so they know no message that the log does not
	w.msgs(d, &s.Log, store{name, key, maxMessage, s.Config, metaWritten, open})
	s.Files, s.Bytes = seen()
	w.store.Streams = append(w.store.Streams, s)
}

// meta reads a meta.inf. A start loads neither a stream nor a consumer without it and its meta.sum (EnableJetStream in
// jetstream.go); data is what would be lost.
func (w *walk) meta(d folder, data string, parse func([]byte) error) {
	w.needs(d, "meta.inf", data)
	w.needs(d, "meta.sum", data)
	w.bytes(d, "meta.inf", maxMeta, parse)
}

// summed says whether meta.sum, if it can be read, is the hash of a meta.inf, or of the one that is staged to take its place
// (recoverStagedMeta in filestore.go, since 2.14.11 and 2.15.4).
func (w *walk) summed(d folder, key string, meta []byte) error {
	err := w.sums(d, key, bytes.NewReader(meta))
	if err != nil && w.sumsFile(d, key, "meta.inf.new") == nil {
		return nil
	}
	return err
}

func (w *walk) sumsFile(d folder, key, name string) error {
	return w.tryRead(d, name, func(in opened, _ int64) error { return w.sums(d, key, in) })
}

func (w *walk) sums(d folder, key string, meta io.Reader) error {
	hash, err := newHash(key)
	if err != nil {
		return err
	}
	if _, err := io.Copy(hash, io.LimitReader(meta, maxMeta)); err != nil {
		return err
	}
	err = w.tryRead(d, "meta.sum", func(in opened, _ int64) error {
		sum, err := io.ReadAll(io.LimitReader(in, 2*hashLength+1))
		if err == nil && string(sum) != hex.EncodeToString(hash.Sum(nil)) {
			return fmt.Errorf("%w meta.sum", errHash)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

const (
	// copiedWithin is how far apart a copy that keeps no times writes two files beside each other.
	copiedWithin = time.Second

	maxMeta   = 16 << 20 // bytes of a meta.inf
	maxRecord = 32 << 20 // bytes of a message's record, by every version
)

func streamLeftover(name string) string {
	switch {
	case strings.HasSuffix(name, ".tmp"):
		return "a write that did not finish"
	case name == "meta.inf.new" || name == "meta.key.new":
		return "a change that did not finish: keep it for the next start"
	case strings.HasPrefix(name, "_test_"):
		return "the test file of a start that did not finish"
	case name == "__msgs__" || name == "__new_msgs__":
		return "a purge that did not finish"
	}
	return "no version writes this here"
}

// cipherOf tells a cipher by the size of its key file.
func cipherOf(size int64) Cipher {
	switch size {
	case 72:
		return ChaCha
	case 64:
		return AES
	}
	return Unknown
}

// parseConfig reads a stream's meta.inf. An encrypted one gives nothing; what it begins
// with tells nothing, since that is random.
func parseConfig(data []byte, encrypted bool) (*Config, error) {
	// The names in the file are StreamConfig's in stream.go, as are those of Config but for one.
	var in struct {
		Config
		NumReplicas int `json:"num_replicas"`
	}
	if err := json.Unmarshal(data, &in); err != nil && encrypted {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("%w: not the JSON of a stream, or encrypted and without meta.key", errDamaged)
	}
	in.Replicas, in.Compression = in.NumReplicas, cmp.Or(in.Compression, "none")
	return &in.Config, nil
}

func (w *walk) consumers(d folder, s *Stream) {
	w.each(d, func(name string, info fs.FileInfo) {
		if !info.IsDir() {
			w.leftover(d, name, info, streamLeftover(name))
			return
		}
		if w.keeps(d, name) {
			w.within(d, name, func(d folder) { s.Consumers = append(s.Consumers, w.consumer(d, s, name)) })
		}
	})
	slices.SortFunc(s.Consumers, func(a, b Consumer) int { return cmp.Compare(a.Name, b.Name) })
}

func (w *walk) consumer(d folder, of *Stream, name string) Consumer {
	c := Consumer{Name: name}
	var encrypted, made bool
	w.each(d, func(entry string, info fs.FileInfo) {
		switch entry {
		case "meta.inf":
			made = w.store.ReadAt.Sub(info.ModTime()) > copiedWithin
		case "o.dat":
			c.StateBytes = info.Size()
		case "meta.key":
			encrypted = true
		case "meta.sum":
		default:
			w.leftover(d, entry, info, streamLeftover(entry))
		}
	})
	// Without replicas it is written when the consumer is made (selectStartingSeqNo in consumer.go, 2.10 to 2.15).
	if made && (w.alone || of.Config != nil && of.Config.Replicas == 1) {
		w.needs(d, "o.dat", "meta.inf")
	}
	w.meta(d, "o.dat", func(data []byte) error {
		switch key := of.Name + "/" + name; {
		case encrypted:
			return w.summed(d, key, data)
		case !json.Valid(data):
			return fmt.Errorf("%w: not the JSON of a consumer", errDamaged)
		case errors.Is(w.summed(d, key, data), errHash): // a live server writes one after the other
			info, err := d.root.Lstat("meta.inf")
			c.Unsummed = err == nil && w.lasts(info, func() bool { return errors.Is(w.sumsFile(d, key, "meta.inf"), errHash) })
		}
		return nil
	})
	if !encrypted || c.StateBytes == 0 {
		w.bytes(d, "o.dat", maxConsumerState, func(data []byte) (err error) {
			if !encrypted || len(data) == 0 {
				c.State, err = parseConsumer(data)
			}
			return err
		})
	}
	return c
}
