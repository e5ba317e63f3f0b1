package config

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/nats/natsfs"
)

// StoreSettings are the settings needed to open a store: encryption keys, cipher, max_payload and
// server name. To protect the keys, it prints as a placeholder and has no exported fields.
type StoreSettings struct {
	name      string // server_name
	payload   string // the max_payload line
	jetStream string // lines of the jetstream block
	noKey     error
}

// String hides the keys.
func (StoreSettings) String() string { return "[settings of a store]" }

// GoString hides them from %#v.
func (s StoreSettings) GoString() string { return s.String() }

// ServerName returns server_name, or "" if it is not set.
func (s StoreSettings) ServerName() string { return s.name }

// KeyError returns the reason why there is no encryption key, or nil if there is one.
func (s StoreSettings) KeyError() error { return s.noKey }

// Config returns a configuration with these settings and the caller's extra lines for the top level
// and the jetstream block. The result contains the keys.
func (s StoreSettings) Config(top, jetStream string) string {
	return fmt.Sprintf("%s%sjetstream {\n%s%s}\n", top, s.payload, jetStream, s.jetStream)
}

// Decrypter returns a function that decrypts a stream's metadata file, or its state file without
// the checksum. Its key argument is the content of the stream's meta.key.
func (s StoreSettings) Decrypter() (func(account, stream string, key, sealed []byte) ([]byte, error), error) {
	return natsfs.Decrypter(s.Config("", ""))
}

// encryptionSettings are the keys of the jetstream block needed to decrypt a store (parseJetStream
// in nats-server's opts.go). The first three name the current key.
var encryptionSettings = []string{"key", "ek", "encryption_key", "prev_key", "prev_ek", "prev_encryption_key", "cipher"}

// ReadStoreSettings reads the settings from a nats-server configuration file. Unlike Read, it fails
// if a key is an unset variable or is held in a TPM. Errors never quote the file.
func ReadStoreSettings(path string) (StoreSettings, error) {
	var s StoreSettings
	l := loader{Source: localSource}
	root, err := l.load(path)
	if err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	unresolved, hasKey := root.unresolved, false
	for _, top := range root.sorted() {
		switch block, isBlock := top.value.(*block); {
		case top.key == "jetstream" && isBlock:
			unresolved = append(unresolved, block.unresolved...)
			hasKey = slices.ContainsFunc(block.sorted(), func(s setting) bool { return slices.Contains(encryptionSettings[:3], s.key) })
			s.jetStream, err = block.encryptionLines()
		case top.key == "server_name":
			s.name, _ = top.value.(string)
		case top.key == "max_payload":
			if bytes, ok := top.value.(int64); ok {
				s.payload = fmt.Sprintf("max_payload: %d\n", bytes)
			}
		}
		if err != nil {
			return s, err
		}
	}
	switch {
	case hasKey:
	case len(unresolved) > 0:
		s.noKey = fmt.Errorf("%s: %s", unresolved[0].position, unresolved[0].reason)
	default:
		s.noKey = fmt.Errorf("%s has none, and a server that starts with it restores no encrypted stream", path)
	}
	return s, nil
}

// encryptionLines formats the encryption settings of a jetstream block.
func (b *block) encryptionLines() (string, error) {
	var lines strings.Builder
	for _, s := range b.sorted() {
		if s.key == "tpm" {
			return "", fmt.Errorf("%s: the key is in a trusted platform module, which no nats-server reads on this system", s.position)
		}
		if !slices.Contains(encryptionSettings, s.key) {
			continue
		}
		value, err := s.text()
		if _, unknown := s.value.(unresolved); unknown {
			return "", fmt.Errorf("%w: set it in the environment of storebench, as it is in nats-server's", err)
		}
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&lines, "%s: %s\n", s.key, Quote(value))
	}
	return lines.String(), nil
}

// Quote returns text as a nats.conf string literal.
func Quote(text string) string {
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
