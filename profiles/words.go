package profiles

import (
	"cmp"
	"sync"
)

// InPublicWords returns the limit without user-written text. It has no title, and its Why is
// that of the identical built-in limit, or empty if there is none.
func (l Limit) InPublicWords() Limit {
	short := l // a profile may leave out the probe's first metric, which a run names
	short.Metric = ""
	l.Title, l.Why, l.Text = "", cmp.Or(publicWords()[l.levelled()], publicWords()[short.levelled()]), l.String()
	return l
}

func (l Limit) levelled() string {
	return string(l.Level) + l.String()
}

// InPublicWords is the figure with the title that built-in profiles give it, else with its text.
func (f Figure) InPublicWords() Figure {
	f.Of.Title, f.Of.Why, f.Of.Text = "", "", f.Of.selection()
	f.Title = cmp.Or(publicWords()[figureKey+f.Of.Text], f.Of.Text)
	return f
}

const figureKey = "figure "

// publicWords maps the embedded profiles' limits to their Why, and their figures to their Title.
var publicWords = sync.OnceValue(func() map[string]string {
	words := map[string]string{}
	all, _ := embedded() // a test loads them all
	for _, p := range all {
		for _, l := range p.Limits {
			words[l.levelled()] = cmp.Or(words[l.levelled()], l.Why)
		}
		for _, f := range p.Figures {
			key := figureKey + f.Of.selection()
			words[key] = cmp.Or(words[key], f.Title)
		}
	}
	return words
})
