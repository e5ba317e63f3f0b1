package serverlog

// prefilter is a prefilter that searches for up to 64 words in one pass, using the shift-and algorithm on
// their last four bytes. It ignores case, and has false positives but no false negatives.
type prefilter [256][4]uint64

// newPrefilter assigns bit i to words[i].
func newPrefilter(words ...string) *prefilter {
	s := &prefilter{}
	for i, word := range words {
		for position := range len(s[0]) {
			at := len(word) - len(s[0]) + position
			for c := range s {
				if at < 0 || c|0x20 == int(word[at]|0x20) {
					s[c][position] |= 1 << i
				}
			}
		}
	}
	return s
}

// orByte assigns bit 63 to any byte for which match returns true.
func (s *prefilter) orByte(match func(byte) bool) *prefilter {
	for c := range s {
		for position := range s[c] {
			if position < len(s[c])-1 || match(byte(c)) {
				s[c][position] |= 1 << 63
			}
		}
	}
	return s
}

// scan returns the bits of the words that text may contain.
func (s *prefilter) scan(text string) (words uint64) {
	one, two, three := ^uint64(0), ^uint64(0), ^uint64(0)
	for i := range len(text) {
		masks := &s[text[i]]
		words |= three & masks[3]
		one, two, three = masks[0], one&masks[1], two&masks[2]
	}
	return words
}
