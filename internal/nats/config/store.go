package config

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/nats/natsfs"
)

// StoreSettings are what a nats.conf says of how a store is read: its encryption keys, the
// cipher, the largest message and the server's name. The keys show themselves to a nats-server alone: every print
// is a placeholder, and there is no exported field that could be encoded.
type StoreSettings struct {
	name      string // of the server
	payload   string // a line at the top of a configuration
	jetStream string // lines of the jetstream block
	noKey     error
}

// String hides the keys.
func (StoreSettings) String() string { return "[settings of a store]" }

// GoString hides them from %#v.
func (s StoreSettings) GoString() string { return s.String() }

// ServerName is the one that the server has in its cluster; empty where the file does not tell.
func (s StoreSettings) ServerName() string { return s.name }

// NoKey says why the file has no encryption key; nil where it has one.
func (s StoreSettings) NoKey() error { return s.noKey }

// Config is the text of a configuration with these settings and those of the caller, which are
// lines at its top and lines of its jetstream block. It holds the keys.
func (s StoreSettings) Config(top, jetStream string) string {
	return fmt.Sprintf("%s%sjetstream {\n%s%s}\n", top, s.payload, jetStream, s.jetStream)
}

// Decrypter returns what opens the files beside a stream's blocks with these keys, as a server does: its
// configuration and its state file without the checksum. key is what stands in the stream's meta.key.
func (s StoreSettings) Decrypter() (func(account, stream string, key, sealed []byte) ([]byte, error), error) {
	return natsfs.Decrypter(s.Config("", ""))
}

// storeKeys are the settings of the jetstream block that a store is decrypted with, as they
// stand in parseJetStream of nats-server's opts.go: first the names of the present key.
var storeKeys = []string{"key", "ek", "encryption_key", "prev_key", "prev_ek", "prev_encryption_key", "cipher"}

// ReadStoreSettings reads them from a nats-server configuration file as Read does. What
// Read may leave open is an error here: a variable that is not set, or a key that only a
// trusted platform module has. Errors hold no value of the file.
func ReadStoreSettings(path string) (StoreSettings, error) {
	var s StoreSettings
	tree := syntaxTree{Source: namedByUser}
	whole, err := tree.file(path)
	if err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	holes, hasKey := whole.holes, false
	for _, top := range whole.sorted() {
		switch block, isBlock := top.value.(*block); {
		case top.key == "jetstream" && isBlock:
			holes = append(holes, block.holes...)
			hasKey = slices.ContainsFunc(block.sorted(), func(s setting) bool { return slices.Contains(storeKeys[:3], s.key) })
			s.jetStream, err = block.keys()
		case top.key == "server_name":
			s.name, _ = top.value.(string)
		case top.key == "max_payload":
			if bytes, is := top.value.(int64); is {
				s.payload = fmt.Sprintf("max_payload: %d\n", bytes)
			}
		}
		if err != nil {
			return s, err
		}
	}
	switch {
	case hasKey:
	case len(holes) > 0:
		s.noKey = fmt.Errorf("%s: %s", holes[0].position, holes[0].reason)
	default:
		s.noKey = fmt.Errorf("%s has none, and a server that starts with it restores no encrypted stream", path)
	}
	return s, nil
}

// keys are the lines of the jetstream block that a store is decrypted with.
func (b *block) keys() (string, error) {
	var lines strings.Builder
	for _, s := range b.sorted() {
		if s.key == "tpm" {
			return "", fmt.Errorf("%s: the key is in a trusted platform module, which no nats-server reads on this system", s.position)
		}
		if !slices.Contains(storeKeys, s.key) {
			continue
		}
		value, err := s.text()
		if _, unknown := s.value.(hole); unknown {
			return "", fmt.Errorf("%w: set it in the environment of storebench, as it is in nats-server's", err)
		}
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&lines, "%s: %s\n", s.key, Quoted(value))
	}
	return lines.String(), nil
}

// Quoted is a text as a nats.conf takes it for a value, whatever it holds.
func Quoted(text string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			fmt.Fprintf(&b, `\x%02x`, c)
		} else {
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}
