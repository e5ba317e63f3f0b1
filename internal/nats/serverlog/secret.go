package serverlog

import (
	"regexp"
	"slices"
	"strings"
)

// secrets are what stands in the lines of nats-servers and must go no further: what lets somebody
// log in, and what clients send. The groups of a pattern stay. Its mark is in every text that the
// pattern fits, in either case where that takes both, and is looked for first, as that costs little.
var secrets = []struct {
	mark    string
	pattern *regexp.Regexp
}{
	// A URL's user and password; what url.Parse says of a wrong one quotes a part of them again.
	{"@", regexp.MustCompile(`("[\w+-]+://)(?:[^"\\]|\\.)*(@)`)},
	{"@", regexp.MustCompile(`(://)\S*(@)`)},
	{"@", regexp.MustCompile(`(^|[\s"])[\w.-]+:[^\s"/\\][^\s"]*(@[\w.-]+:\d+\b)`)}, // without its scheme
	{"@", regexp.MustCompile(`(\burl \[")[^"/]*(@)`)},
	{"?", regexp.MustCompile(`(\bhttps?://[^\s"?]+\?)[^\s"]*(?i:key|secret|sig|auth)[^\s"]*`)},
	{"invalid ", regexp.MustCompile(`(\binvalid (?:port|URL escape) )"(?:[^"\\]|\\.)*"`)},
	{"ass", regexp.MustCompile(`(?i)(pass\w*\\*"?\s*[:=]\s*)` + value)},
	{"oken", regexp.MustCompile(`(?i)(token\\*"?\s*[:=]\s*)` + value)},
	// On a command line, which Docker and Kubernetes quote.
	{"-pass", regexp.MustCompile(`(\B--?pass(?:word)?["',=\s]+)[^\s"',]+`)},
	{"-auth", regexp.MustCompile(`(\B--?auth["',=\s]+)[^\s"',]+`)},
	{"-token", regexp.MustCompile(`(\B--?token["',=\s]+)[^\s"',]+`)},
	// A password without quotes is taken for a variable where it begins with $, and for a number where with a digit.
	{"variable reference", regexp.MustCompile(`(variable reference (?:cycle )?for '?)\S*?('?(?:\s|$))`)},
	{"' is out of", regexp.MustCompile(`(\b(?:integer|float) ')[^']*(' is out of)`)},
	{"but got '", regexp.MustCompile(`(\bexpected (?:integer|float), but got ).*`)},
	// What stands in a configuration, or in a client's packet, in the place of something else.
	{", got ", regexp.MustCompile(`((?:\bExpected [^,]+|\bwith protocol name \S+), got ).*`)},
	{`unmarshal "`, regexp.MustCompile(`(\bcan not unmarshal )` + inQuotes)},
	{"earer ", regexp.MustCompile(`(?i)(\bbearer )[^\s",}]+`)},
	{"eyJ", regexp.MustCompile(`()\beyJ[\w-]+\.[\w.-]+`)},   // a JWT, or its beginning
	{"SU", regexp.MustCompile(`()\bSU[A-Z2-7]{56}\b`)},      // the seed of a user's nkey
	{`"S`, regexp.MustCompile(`(")S[ACNOUX][A-Z2-7]{40,}`)}, // any seed, also a mistyped one, in the place of a public key
	// What a configuration had, with its passwords, where it cannot be reloaded.
	{"old=", regexp.MustCompile(`(\bold=).*`)},
	// With -DV, and in errors about what a client sent.
	{"CONNECT {", regexp.MustCompile(`(\bCONNECT ){.*`)},
	{"MSG_PAYLOAD: ", regexp.MustCompile(`(\bMSG_PAYLOAD: ).*`)},
	// How it begins shows who speaks: a browser, TLS, or a client that has lost count of its bytes.
	{"proto=", regexp.MustCompile(`(\bproto=(?:'"(?:GET |HEAD |POST |PUT |OPTIONS |PRI |RS\+ |LS\+ |\\x16\\x03|(?:\\r)?\\n(?:PING|PONG|H?PUB |(?:UN)?SUB )))?).*`)},
	{"snip: ", regexp.MustCompile(`(\bsnip: ).*`)},
}

const (
	// inQuotes is a quoted text. Where its end is not certain, as within other quotes, it is the rest of the line.
	inQuotes = `(?:"(?:[^"\\]|\\.?)*"?|\\+".*|'.*)`
	// value is one behind its name, quoted or not.
	value = `(?:` + inQuotes + `|[^\s",}]+)`
)

// nats-server names things within a sentence, and repeats what it could not read in quotes behind a colon: a request, an
// entry of a Raft log, the arguments of a client's command. So all such quotes are cut, but for those known to be harmless.
var (
	behindColon = regexp.MustCompile(`\w: (?:\[[^\s\]]*\] )?(\\*"|')`)
	wholeQuote  = regexp.MustCompile(`^` + inQuotes)
	// ownWords finds the end of what stands before a name, or before the server's own error.
	ownWords = regexp.MustCompile(`(?:Healthcheck failed|callout violation|due to|update from|on line \d+|client ID|\b(?:Directory|Operator|Queue|account|exec|name|subject|type|(?:no_auth_)?user))$`)
)

// hideData empties those quotes. They stay, as the rules expect them.
func hideData(text string) string {
	const longestWords = 32
	var kept strings.Builder
	for {
		m := behindColon.FindStringSubmatchIndex(text)
		if m == nil {
			return kept.String() + text
		}
		colon, from, mark := m[0]+1, m[2], text[m[3]-1:m[3]]
		harmless := ownWords.MatchString(text[max(0, colon-longestWords):colon])
		kept.WriteString(text[:from])
		if text = text[from:]; !harmless {
			kept.WriteString(mark + ellipsis + mark)
			text = text[len(wholeQuote.FindString(text)):]
		}
	}
}

// namedSecret finds one in quotes behind the word for it. Many lines have quotes, so the words are looked for first.
var namedSecret = regexp.MustCompile(`(?i)(\b(?:password|token|secret) )` + inQuotes)

// The marks of namedSecret, and of quotes behind a colon.
var (
	namedMarks = []string{"password ", "token ", "secret "}
	dataMarks  = []string{`: "`, `: '`, `: \`, `] "`, `] \`}
)

var marks = NewSieve(markWords()...)

// markWords are those of secrets, in their order, and behind them these.
func markWords() (words []string) {
	for _, s := range secrets {
		words = append(words, s.mark)
	}
	return slices.Concat(words, namedMarks, dataMarks)
}

// ofVariable finds a whole line about a variable that is named as those of environments are, and no password is.
var ofVariable = regexp.MustCompile(`^(?:nats-server|Failed to reload server configuration): (?:error parsing include file '[\w./-]+', )?variable reference for ` +
	`'(?:(?:[A-Z]+_)*(?:NAME|NAMESPACE|HOST|PORT|IP|ADDR|URLS?|ROUTES|ADVERTISE|DIR|PATH|FILE|DOMAIN)|(?:[A-Z]+_)+(?:USER|USERNAME|PASSWORD|TOKEN|KEY|NKEY|JWT))' on line \d+ can not be found$`)

// NoLogin ends the trace of a CONNECT that has no user, password, token, nkey or JWT, in the place of what it has.
const NoLogin = " - <<- [CONNECT without credentials]"

// login finds one of them.
var login = regexp.MustCompile(`(?i)"(?:user|pass|auth_token|nkey|jwt|sig)"\s*:\s*"[^"]|\\`)

// hide puts an ellipsis in the place of secrets.
func hide(text string) string {
	may := marks.May(text)
	if may == 0 || ofVariable.MatchString(text) {
		return text
	}
	if before, options, is := strings.Cut(text, " - <<- [CONNECT {"); is && strings.HasSuffix(options, "}]") && !login.MatchString(options) {
		text = before + NoLogin
	}
	for i, s := range secrets {
		if may>>i&1 != 0 && (strings.HasPrefix(s.pattern.String(), "(?i)") || strings.Contains(text, s.mark)) {
			text = s.pattern.ReplaceAllString(text, "${1}"+ellipsis+"${2}")
		}
	}
	if may>>len(secrets)&(1<<len(namedMarks)-1) != 0 && strings.Contains(text, `"`) && containsAny(strings.ToLower(text), namedMarks...) {
		text = namedSecret.ReplaceAllString(text, "${1}"+ellipsis)
	}
	if may>>(len(secrets)+len(namedMarks)) != 0 && containsAny(text, dataMarks...) {
		text = hideData(text)
	}
	return text
}

// dockerPiece is at how many bytes Docker cuts a line.
const dockerPiece = 16 << 10

// withinQuotes finds a text that has no quote but escaped ones.
var withinQuotes = regexp.MustCompile(`^(?:[^"]|\\")*$`)

// withoutPayload is a line without the message that -DV traces, before anything is looked for in it: a message may hold
// lines of a log, and in syslog no level stands before it. A collector may cut a long one into pieces, which are no lines.
func withoutPayload(line string) string {
	const mark = "MSG_PAYLOAD: "
	if at := strings.Index(line, mark); at >= 0 {
		return line[:at+len(mark)] + ellipsis
	}
	if piece, ends := strings.CutSuffix(chomp(line), `"]`); (ends || len(line) == dockerPiece) && withinQuotes.MatchString(strings.TrimPrefix(piece, `"`)) {
		return ellipsis
	}
	return line
}
