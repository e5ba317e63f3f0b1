package natsfs

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"

	"storebench/internal/upstream"
)

// Key is an encryption key. It prints as a placeholder and has no exported fields.
type Key struct {
	secret *[32]byte
}

// NewKey returns a random key.
func NewKey() Key {
	var b [32]byte
	_, _ = rand.Read(b[:]) // it never fails
	return Key{secret: &b}
}

// DeriveKey derives a key from text. Use it only for non-secret data that a later run must read.
func DeriveKey(text string) Key {
	secret := sha256.Sum256([]byte(text))
	return Key{secret: &secret}
}

// IsZero reports whether k is the zero Key.
func (k Key) IsZero() bool { return k.secret == nil }

// String hides the key.
func (k Key) String() string { return "[key]" }

// GoString hides the key from %#v.
func (k Key) GoString() string { return k.String() }

// Text returns the key as a configuration value.
func (k Key) Text() string { return hex.EncodeToString(k.secret[:]) }

// keyGen returns nats-server's key derivation function for streams in an account. "" is the global one.
func (k Key) keyGen(account string) func([]byte) ([]byte, error) {
	return serverKeyGen(nil, k.Text(), cmp.Or(account, upstream.GlobalAccount))
}
