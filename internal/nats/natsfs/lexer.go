package natsfs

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
