package logs

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/serverlog"
)

// life is the start of a server that found its Raft files, with more lines before it is ready.
func life(seconds int, name string, more ...string) []string {
	after := time.Duration(seconds) * sec
	lines := banner(after, name, "2.15.3")
	for _, text := range more {
		lines = slices.Insert(lines, 3, at(after+sec/10, "%s", text))
	}
	return lines
}

// emptyLife is one that found none.
func emptyLife(seconds int, name string, more ...string) []string {
	lines := life(seconds, name, more...)
	lines[len(lines)-2] = strings.Replace(lines[len(lines)-2], "recovering state", "bootstrapping", 1)
	return lines
}

// TestComebacks: what servers have, or lack, when they come back.
func TestComebacks(t *testing.T) {
	const (
		route    = "[INF] 10.0.0.3:6222 - rid:9 - "
		left     = route + "Router connection closed: Client Closed"
		made     = route + "Route connection created"
		dial     = "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.3:6222: connect: connection refused"
		carts    = "[INF]   Restored 20 messages for stream 'SHOP > CARTS' in 1ms"
		leads    = "[INF] JetStream cluster new stream leader for 'SHOP > CARTS'"
		refill   = "[WRN] Catchup for stream 'SHOP > CARTS' resetting first sequence: 1 on catchup request"
		stop     = "[INF] Server Exiting.."
		off      = "[INF] JetStream Shutdown"
		reloaded = "[INF] Reloaded server configuration"
		expired  = "[ERR] 10.0.0.3:6222 - rid:9 - TLS route handshake error: x509: certificate has expired or is not yet valid"
	)
	say := func(seconds int, texts ...string) (lines []string) {
		for i, text := range texts {
			lines = append(lines, at(time.Duration(seconds)*sec+time.Duration(i)*time.Millisecond, "%s", text))
		}
		return lines
	}
	again := func(texts ...string) (lines []string) {
		for i := range 15 {
			lines = append(lines, say(10+i, texts...)...)
		}
		return lines
	}
	type log = [][]string
	n0, joins, joined := life(0, "n0"), log{emptyLife(100, "n3")}, say(101, made)
	for _, tt := range []struct {
		name       string
		logs       []log
		word, says string
	}{
		{"a new server", []log{{n0, joined}, joins}, "WARNING", "the others missed none"},
		{"behind a restart of another", []log{{n0, say(50, left, dial), say(52, made), joined}, joins}, "WARNING", "the others missed none"},
		{"one had just left", []log{{n0, say(98, left), joined}, joins}, "FAILING", "volume is lost"},
		{"it was known by name", []log{{n0, say(50, left+" - Remote: n3"), joined}, joins}, "FAILING", "volume is lost"},
		{"it was dialled in vain", []log{{n0, say(2, dial), joined}, joins}, "FAILING", "volume is lost"},
		{"no log shows that time", []log{{n0}, joins}, "FAILING", "volume is lost"},
		{"it has replicas", []log{{n0, joined}, {emptyLife(100, "n3"), say(103, refill)}}, "FAILING", "volume is lost"},
		{"its log alone", []log{{emptyLife(100, "n3"), say(103, refill)}}, "WARNING", "it has lost its volume, unless"},
		{"it gets one later", []log{{emptyLife(100, "n3"), say(160, refill)}}, "CLEAR", ""},
		{"a new cluster", []log{{emptyLife(99, "n0")}, {emptyLife(100, "n3"), say(103, refill)}}, "CLEAR", ""},
		{"all are lost", []log{{n0, emptyLife(100, "n0")}, {life(0, "n1"), emptyLife(100, "n1")}}, "FAILING", "all came back with empty stores"},
		{"streams without Raft files", []log{{emptyLife(0, "n0", carts)}}, "FAILING", "with its streams, but without Raft files"},

		{"swapped volumes", []log{{n0, say(2, leads)}, {life(0, "n1", carts)}}, "WARNING", "n0 leads SHOP > CARTS, which its start did not find"},
		{"a replica", []log{{life(0, "n0", carts), say(2, leads)}, {life(0, "n1", carts)}}, "CLEAR", ""},
		{"a stream in memory", []log{{n0, say(2, leads)}}, "CLEAR", ""},
		{"a stream that is new", []log{{n0, say(2, leads)}, {life(30, "n1", carts)}}, "CLEAR", ""},
		{"a stream that moves later", []log{{n0, say(60, leads)}, {life(0, "n1", carts)}}, "CLEAR", ""},

		{"another name behind a stop, and no files", []log{{n0, say(50, stop), emptyLife(100, "n1")}}, "FAILING", "came back with an empty store"},
		{"one of several loses its volume", []log{{emptyLife(0, "n0"), emptyLife(2, "n1"), say(50, stop), emptyLife(100, "n1")}}, "FAILING n1:", "came back with an empty store"},
		{"one of several is killed again and again", []log{{n0, life(2, "n1"), life(40, "n1"), life(80, "n1")}}, "FAILING not storage: n1:", "again and again"},

		{"a log that begins with a restart", []log{{n0, say(99, route+"Router connection closed: Read Error"), say(103, made)}, {life(100, "n3")}}, "WARNING", "only its log before that start tells"},

		{"a reload ends JetStream", []log{{n0, say(50, off, reloaded), say(90, reloaded)}}, "WARNING", "a reload has turned JetStream off on n0"},
		{"and another starts it", []log{{n0, say(50, off, reloaded), say(90, `[INF]   Store Directory: "/js/jetstream"`, reloaded)}}, "CLEAR", ""},

		{"a peer with an old certificate", []log{{n0, say(1, dial, dial, strings.Replace(made, ".3:", ".2:", 1)), again(expired, route+"Router connection closed: TLS Handshake Failure")}},
			"WARNING not storage: n0: the other side's certificate is refused", "expired"},
		{"whose routes break", []log{{n0, again(made, route+"Router connection closed: Read Error", expired)}}, "WARNING not storage: n0: the other side's certificate is refused", ""},
		{"another system account", []log{{n0, again(made, `[ERR] 10.0.0.3:6222 - rid:9 - Unable to lookup account "OPS": account missing`)}}, "WARNING", "the other's system account"},
		{"a route to a port for clients", []log{{n0, again(made, `[ERR] 10.0.0.3:6222 - rid:9 - Not possible to have a dedicated route for account "OPS" between those servers`)}}, "WARNING", "a port for clients"},
	} {
		logs := map[string][]string{}
		for i, log := range tt.logs {
			logs["log"+string(rune('a'+i))] = slices.Concat(log...)
		}
		got := strings.Join(strings.Fields(strings.Join(diagnose(t, logs).Page().Lines.Text(), " ")), " ")
		if !strings.HasPrefix(got, tt.word) || !strings.Contains(got, tt.says) {
			t.Errorf("%s: %s\n\twant %s …%s…", tt.name, got, tt.word, tt.says)
		}
	}
}

// TestRotatedOldFirst: the lines with which a newer file begins are not another server's.
func TestRotatedOldFirst(t *testing.T) {
	const stop = "[INF] Server Exiting.."
	var l Lines
	for _, file := range [][]string{append([]string{at(0, stop)}, life(10, "n0")...), append([]string{at(50*sec, stop)}, life(60, "n0")...)} {
		if err := (serverlog.Parser{}).Read(strings.NewReader(strings.Join(file, "\n")), l.Source("nats").Add); err != nil {
			t.Fatal(err)
		}
	}
	if d := l.Diagnose(); len(d.Nodes) != 1 || len(d.Findings) > 0 {
		t.Errorf("%+v on %+v", d.Findings, d.Nodes)
	}
}

// TestTailOfAPod: kubelet's files of one container are one server's, also where that has no name.
func TestTailOfAPod(t *testing.T) {
	var lines []string
	for i := range 3 {
		digit := string(rune('2' + i))
		lines = slices.Concat(lines, []string{"==> /var/log/pods/shop_nats-0_0a1b-2c/nats/" + digit + ".log <=="}, life(40*i, "N"+strings.Repeat(digit, idLength-1)))
	}
	if d := diagnose(t, map[string][]string{"all": lines}); len(d.Findings) == 0 || !strings.Contains(d.Findings[0].What, "again and again") {
		t.Errorf("%+v on %+v", d.Findings, d.Nodes)
	}
}

// TestLongNames: good news stays, also where the servers' names leave no room beside it.
func TestLongNames(t *testing.T) {
	logs := map[string][]string{}
	for _, letter := range "ABCDEF" {
		logs[string(letter)] = life(0, strings.Repeat(string(letter), 60), "[WRN] Plaintext passwords detected, use nkeys or bcrypt")
	}
	if lines := diagnose(t, logs).Page().Lines; len(lines) == 0 || lines[0].Name != "CLEAR" {
		t.Errorf("%q", lines)
	}
}
