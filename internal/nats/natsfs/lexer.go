package natsfs

// Token is an item of nats-server's configuration lexer.
type Token struct {
	Type      int // one of the Item constants
	Value     string
	Line, Pos int
}

// Lex returns a function that yields the tokens of a nats.conf. nats-server's lexer panics on some
// inputs, so the caller must recover.
func Lex(text string) (next func() Token) {
	lexer := confLex(text)
	return func() Token {
		item := confNextItem(lexer)
		return Token{Type: item.typ, Value: item.val, Line: item.line, Pos: item.pos}
	}
}
