package config

import (
	"strings"

	"storebench/internal/nats/natsfs"
)

// encryption collects the settings that contain a key or name a key file, and those that select the
// cipher.
type encryption struct{ keys, ciphers []setting }

// readTPM reads the tpm block.
func (e *encryption) readTPM(s setting) error {
	b, ok := s.value.(*block)
	if !ok {
		return s.typeError("a block in braces")
	}
	for _, t := range b.sorted() {
		switch t.key {
		case "keys_file":
			e.keys = append(e.keys, t)
		case "cipher":
			e.ciphers = append(e.ciphers, t)
		}
	}
	return nil
}

// effectiveCipher returns the cipher that nats-server would use. It encrypts only if there is a key
// (jsKeyGen in its jetstream.go), defaults to chacha, and silently ignores a cipher without a key.
func (r *reader) effectiveCipher() (natsfs.Cipher, error) {
	hasKey, err := r.hasKey()
	if err != nil {
		return "", err
	}
	cipher := natsfs.CipherChaCha
	for _, s := range r.encryption.ciphers {
		u, unknown := s.value.(unresolved)
		if !unknown {
			cipher, err = s.cipher()
		} else if hasKey {
			r.assume(s, u, "assuming chacha, nats-server's default; override with --cipher aes")
		}
		if err != nil {
			return "", err
		}
	}
	if hasKey {
		return cipher, nil
	}
	const consequence = "so nats-server silently disables encryption"
	if keys, ciphers := r.encryption.keys, r.encryption.ciphers; len(keys) > 0 {
		r.note("%s: %s is empty, %s", keys[0].position, keys[0].key, consequence)
	} else if len(ciphers) > 0 {
		r.note("%s: cipher is set without a key, %s", ciphers[0].position, consequence)
	}
	return natsfs.CipherNone, nil
}

// hasKey reports whether a non-empty encryption key is configured.
func (r *reader) hasKey() (hasKey bool, err error) {
	for _, s := range r.encryption.keys {
		if u, unknown := s.value.(unresolved); unknown {
			r.assume(s, u, "assuming an encrypted store, since the server cannot start without it; override with --cipher none")
			hasKey = true
			continue
		}
		key, err := s.text()
		if err != nil {
			return false, err
		}
		hasKey = hasKey || key != ""
	}
	return hasKey, nil
}

// cipher parses the value as a cipher name, ignoring case.
func (s setting) cipher() (natsfs.Cipher, error) {
	name, err := s.text()
	if err != nil {
		return "", err
	}
	switch strings.ToLower(name) {
	case "chacha", "chachapoly":
		return natsfs.CipherChaCha, nil
	case "aes":
		return natsfs.CipherAES, nil
	}
	return "", s.typeError("chacha or aes")
}
