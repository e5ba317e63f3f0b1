package natsfs

import (
	"errors"
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
)

// Token is an item of nats-server's configuration lexer.
type Token struct {
	Type      int // the lexer's itemType
	Value     string
	Line, Pos int
}

// Lex returns a function that yields the tokens of a nats.conf. It panics on some inputs.
func Lex(text string) (next func() Token) {
	lexer := confLex(text)
	return func() Token {
		it := confNextItem(lexer)
		return Token{it.typ, it.val, it.line, it.pos}
	}
}

// Decrypter returns a function that decrypts a stream's metadata and state files with the keys
// in the configuration text conf. Its key argument is the content of the stream's meta.key.
func Decrypter(conf string) (func(account, stream string, key, sealed []byte) ([]byte, error), error) {
	opts := &server.Options{}
	if err := opts.ProcessConfigString(conf); err != nil {
		return nil, errors.New("nats-server does not take the keys of the configuration") // the original error may quote them
	}
	ns, err := server.NewServer(opts)
	if err != nil {
		return nil, fmt.Errorf("make nats-server: %w", err)
	}
	return func(account, stream string, key, sealed []byte) ([]byte, error) {
		if len(sealed) < maxNonceSize {
			return nil, errors.New("too short to be encrypted")
		}
		plain, _, err := serverDecryptMeta(ns, opts.JetStreamCipher, key, sealed, account, stream)
		return plain, err
	}, nil
}

// maxNonceSize is the size of the ChaCha nonce that precedes the ciphertext.
const maxNonceSize = 24
