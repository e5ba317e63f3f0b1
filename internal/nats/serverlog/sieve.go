package serverlog

// Sieve tells in one pass over a text which of up to 64 words may be in it, by their last four letters in either case.
// That costs as much as looking for two or three of them.
type Sieve [256][4]uint64

// NewSieve gives each word the bit of its place.
func NewSieve(words ...string) *Sieve {
	s := &Sieve{}
	for i, word := range words {
		for place := range len(s[0]) {
			at := len(word) - len(s[0]) + place
			for c := range s {
				if at < 0 || c|0x20 == int(word[at]|0x20) {
					s[c][place] |= 1 << i
				}
			}
		}
	}
	return s
}

// orByte gives the last bit to a text with a byte that fits.
func (s *Sieve) orByte(fits func(byte) bool) *Sieve {
	for c := range s {
		for place := range s[c] {
			if place < len(s[c])-1 || fits(byte(c)) {
				s[c][place] |= 1 << 63
			}
		}
	}
	return s
}

// May has the bit of each word that is in the text, and perhaps of others.
func (s *Sieve) May(text string) (words uint64) {
	one, two, three := ^uint64(0), ^uint64(0), ^uint64(0)
	for i := range len(text) {
		of := &s[text[i]]
		words |= three & of[3]
		one, two, three = of[0], one&of[1], two&of[2]
	}
	return words
}
