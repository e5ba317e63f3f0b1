package config

import (
	"strings"

	"storebench/internal/nats/natsfs"
)

// encryption is what a nats.conf says about it: the settings that hold a key or name a
// file with one, and those of the cipher.
type encryption struct{ keys, ciphers []setting }

// readTPM reads the block that has the key in a trusted platform module.
func (e *encryption) readTPM(s setting) error {
	b, ok := s.value.(*block)
	if !ok {
		return s.wants("a block in braces")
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

// cipherInForce follows nats-server: a key decides whether it encrypts (jsKeyGen in its
// jetstream.go), and chacha is the zero value of its cipher. Of a cipher without a key it
// does not even log a word.
func (r *reader) cipherInForce() (natsfs.Cipher, error) {
	keyed, err := r.keyed()
	if err != nil {
		return "", err
	}
	cipher := natsfs.CipherChaCha
	for _, s := range r.encryption.ciphers {
		h, unknown := s.value.(hole)
		if !unknown {
			cipher, err = s.cipher()
		} else if keyed {
			r.assume(s, h, "taken as chacha, nats-server's default; --cipher aes says otherwise")
		}
		if err != nil {
			return "", err
		}
	}
	if keyed {
		return cipher, nil
	}
	const nothing = "so nats-server encrypts nothing, without a word"
	if keys, ciphers := r.encryption.keys, r.encryption.ciphers; len(keys) > 0 {
		r.note("%s: %s is empty, %s", keys[0].position, keys[0].key, nothing)
	} else if len(ciphers) > 0 {
		r.note("%s: cipher is set and no key is, %s", ciphers[0].position, nothing)
	}
	return natsfs.CipherNone, nil
}

// keyed says whether there is a key. One that is empty is none.
func (r *reader) keyed() (keyed bool, err error) {
	for _, s := range r.encryption.keys {
		if h, unknown := s.value.(hole); unknown {
			r.assume(s, h, "a server does not start without it, so the store is taken as encrypted; --cipher none says otherwise")
			keyed = true
			continue
		}
		key, err := s.text()
		if err != nil {
			return false, err
		}
		keyed = keyed || key != ""
	}
	return keyed, nil
}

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
	return "", s.wants("chacha or aes")
}
