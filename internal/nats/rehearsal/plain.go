package rehearsal

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/minio/highwayhash"

	"storebench/internal/nats/storedir"
)

// plain is a stream whose messages a client can read: it is not encrypted, so that it can be given
// another configuration.
type plain struct {
	Account     string `json:"account"`
	Name        string `json:"name"`
	Compression string `json:"compression"`
}

// plainStreams are the streams of a store without encryption; none of any other.
func plainStreams(store *storedir.Store) (all []plain) {
	for _, s := range store.Streams {
		if s.Cipher != storedir.Plain {
			return nil
		}
		if s.Config != nil { // no server loads one without
			all = append(all, plain{s.Account, s.Name, s.Config.Compression})
		}
	}
	return all
}

// open has the stream in a view become one that every server lets clients read, and that drops
// nothing: with one replica, without limits, sources and consumers. The sum is the one that
// nats-server compares (EnableJetStream in its jetstream.go).
func (p plain) open(view string) error {
	dir := filepath.Join(view, p.Account, "streams", p.Name)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil // a server has deleted it
	}
	config, err := json.Marshal(map[string]any{
		"Created": time.Now().UTC(), "name": p.Name, "subjects": []string{"rehearsal." + p.Name}, "storage": "file", "compression": p.Compression,
		"retention": "limits", "discard": "old", "num_replicas": 1,
		"max_consumers": -1, "max_msgs": -1, "max_bytes": -1, "max_msgs_per_subject": -1, "max_msg_size": -1,
	})
	if err != nil {
		return err
	}
	key := sha256.Sum256([]byte(p.Name))
	sum, err := highwayhash.New64(key[:])
	if err != nil {
		return err
	}
	_, _ = sum.Write(config) // a hash takes everything
	for name, data := range map[string][]byte{"meta.inf": config, "meta.sum": []byte(hex.EncodeToString(sum.Sum(nil)))} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			return fmt.Errorf("configure %s > %s in the view: %w", p.Account, p.Name, err)
		}
	}
	return os.RemoveAll(filepath.Join(dir, "obs"))
}
