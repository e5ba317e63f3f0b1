package logs

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/results"
)

// TestWholeLogs: what logs tell, or must not be taken for, that begin with a server's start.
func TestWholeLogs(t *testing.T) {
	const (
		refused = "[ERR] Error trying to connect to route (attempt %d): dial tcp 10.0.0.3:6222: connect: connection refused"
		noName  = `[ERR] Error trying to connect to route (attempt %d): lookup for host "n2.shop": lookup n2.shop: no such host`
		silent  = "[ERR] Error trying to connect to route (attempt %d): dial tcp 10.0.0.3:6222: i/o timeout"
		made    = " - Route connection created"
		reset   = " - Router connection closed: Read Error"
		later   = "[INF] JetStream cluster new stream leader for 'SHOP > CARTS'"
		dir     = `[INF]   Store Directory: "/js/jetstream"`
		missing = "[WRN] JetStream error response for create mirror consumer: stream not found (10059)"
		ms      = time.Millisecond
	)
	one := func(seconds int, text string) []string { return []string{at(time.Duration(seconds)*sec, "%s", text)} }
	pool := func(after time.Duration, format string, attempt int) []string {
		return []string{at(after, format, attempt), at(after+ms, format, attempt)}
	}
	// each is lines of so many connections, a second apart; # is a number that differs among them.
	each := func(from, n int, texts ...string) (lines []string) {
		for i := range n {
			for j, text := range texts {
				lines = append(lines, at(time.Duration(from+i)*sec+time.Duration(j)*ms, strings.ReplaceAll(text, "#", "%[1]d"), 100+i))
			}
		}
		return lines
	}
	up := func(seconds int, name string, more ...string) []string {
		lines := banner(time.Duration(seconds)*sec, name, "2.10.29")
		for _, text := range append(more, dir, "[INF] Cluster name is shop") {
			lines = slices.Insert(lines, 3, one(seconds, text)...)
		}
		return append(lines, one(seconds+1, "[INF] 10.0.0.2:6222 - rid:8"+made)...)
	}
	n0, stop := up(0, "n0"), one(60, "[INF] Initiating Shutdown...")
	back := func(name string, stopped, started int, messages string) [][]string {
		return [][]string{up(0, name), one(stopped, "[INF] Initiating Shutdown..."), up(started, name, "[INF]   Restored "+messages+" messages for stream 'SHOP > CARTS' in 1ms")}
	}
	down := func(n int) (lines []string) {
		for i := range n {
			lines = append(lines, at(time.Duration(61+i)*sec, refused, i+1))
		}
		return lines
	}
	scan := func(n int) []string {
		return each(60, n, "[INF] 10.9.9.9:51# - rid:#"+made, "[INF] 10.9.9.9:51# - rid:#"+reset)
	}
	knocks := func(n int) []string { return each(60, n, "[ERR] 10.9.9.9:51# - lid:# - authentication error") }
	flaps := slices.Concat(one(59, "[INF] 10.0.0.8:7422 - lid:4 - Leafnode connection closed: Stale Connection"),
		each(60, 20, "[INF] 10.0.0.8:7422 - lid:# - Leafnode connection created for account: SHOP", "[INF] 10.0.0.8:7422 - lid:# - Leafnode connection closed: Read Error"))
	const waits, leads = "[WRN] Waiting for routing to be established...", "[INF] Self is new JetStream cluster metadata leader"
	noKey := "[WRN]   Error decrypting our stream metafile: unable to recover keys"
	type log = [][]string
	for _, tt := range []struct {
		name            string
		logs            []log
		word, says, not string
	}{
		{"a peer that was down before", []log{{n0, pool(sec, refused, 1), one(9, later)}}, "WARNING", "10.0.0.3:6222 is in the routes, and never reached since the start, as nothing listens", ""},
		{"and nothing is logged since", []log{{n0, pool(sec, refused, 1)}}, "WARNING", "never reached", ""},
		{"an hour later", []log{{one(0, later), pool(time.Hour, refused, 3600)}}, "WARNING", "never reached", ""},
		{"without a meta leader", []log{{n0, pool(sec, refused, 1), one(20, "[INF] JetStream cluster no metadata leader"), one(50, later)}}, "FAILING", "the meta group has no leader", ""},
		{"which is the last line", []log{{n0, pool(sec, refused, 1), one(20, "[INF] JetStream cluster no metadata leader")}}, "WARNING", "never reached since the start, as", "without a leader"},
		{"a spare route explains nothing", []log{{n0, one(2, "[INF] 10.0.0.2:6222 - rid:7 - Router connection closed: Client Closed"), one(9, "[WRN] JetStream stream 'SHOP > CARTS' is not current: group node unhealthy")}}, "UNKNOWN", "just after a start", ""},
		{"it comes", []log{{n0, pool(sec, refused, 1), one(5, "[INF] 10.0.0.3:6222 - rid:9"+made), one(9, later)}}, "CLEAR", "", ""},
		{"its name is not known", []log{{n0, pool(sec, noName, 1), one(9, later)}}, "WARNING", "n2.shop is in the routes", ""},
		{"and then it is", []log{{n0, pool(sec, noName, 1), one(5, "[INF] 10.0.0.3:6222 - rid:9"+made), one(9, later)}}, "CLEAR", "", ""},
		{"its own name, which it does not dial once it is known", []log{{up(0, "shop-n2"), pool(sec, noName, 1), one(9, later)}}, "CLEAR", "", ""},
		{"its own old address", []log{{n0, one(1, "[INF] 10.0.0.4:6222 - rid:9"+made), pool(2*sec, silent, 1), one(9, later)}}, "CLEAR", "", ""},
		{"which it would not dial for an hour", []log{{n0, one(1, "[INF] 10.0.0.4:6222 - rid:9"+made), pool(time.Hour, silent, 3600)}}, "WARNING", "never reached", ""},
		{"a machine that is off", []log{{n0, pool(2*sec, silent, 1), one(9, later)}}, "WARNING", "never reached", ""},
		{"no attempt for days", []log{{n0, pool(sec, refused, 1), one(3*86400, later)}}, "CLEAR", "", ""},
		{"an address that others told of", []log{{n0, pool(4*sec, refused, 1), one(5, "[INF] 10.0.0.7:51000 - rid:9"+made), one(9, later)}}, "CLEAR", "", ""},

		{"one is down, and another silent", []log{{n0, down(30), one(80, "[INF] 10.0.0.2:6222 - rid:8 - Router connection closed: Stale Connection")}}, "WARNING", "10.0.0.2", ""},
		{"or reset", []log{{n0, one(60, "[INF] 10.0.0.3:6222 - rid:9"+reset), down(30), one(80, "[INF] 10.0.0.2:6222 - rid:8"+reset)}}, "WARNING", "routes to 10.0.0.2 are lost, too", ""},
		{"or killed", []log{{n0, down(30)}, {up(0, "n1"), up(70, "n1")}}, "WARNING", "is down, and not back when the logs end, 29 s later; n1 was killed meanwhile", ""},

		{"a scanner on the port of routes", []log{{n0, scan(5)}}, "CLEAR", "", ""},
		{"routes that never hold", []log{{n0, scan(20)}}, "WARNING", "again and again", ""},
		{"such lines alone", []log{{scan(5)}}, "WARNING", "", ""},
		{"as the servers refuse each other", []log{{n0, scan(40), each(60, 40, "[ERR] 10.0.0.3:6222 - rid:# - Route Error 'Authorization Violation'"), one(99, "[WRN] JetStream cluster stream 'SHOP > CARTS' has NO quorum, stalled")}}, "FAILING", "refuses the login", "cut off"},
		{"and did for a while", []log{{n0, scan(40), each(60, 40, "[ERR] 10.0.0.3:6222 - rid:# - Route Error 'Authorization Violation'"), one(300, later)}}, "WARNING", "refuses the login", "cut off"},
		{"a scanner on the port of leaf nodes", []log{{n0, knocks(5)}}, "CLEAR", "a login is refused", ""},
		{"a leaf node that goes on", []log{{n0, knocks(20)}}, "WARNING", "a login is refused", ""},
		{"or may, as its lines have no time", []log{{{"[7] [INF] Server is ready"}, slices.Repeat([]string{"[7] [ERR] 10.9.9.9:51000 - lid:7 - authentication error"}, 20)}}, "WARNING", "a login is refused", ""},
		{"a scanner's user is empty", []log{{n0, each(60, 5, `[ERR] 10.9.9.9:51# - rid:# - authentication error - User ""`)}}, "CLEAR", "", ""},
		{"a scanner names no user", []log{{n0, each(60, 5, `[ERR] 10.9.9.9:51# - lid:# - authentication error - User "edge"`)}}, "WARNING", "a login is refused", ""},
		{"shows no certificate", []log{{n0, each(60, 5, "[ERR] 10.9.9.9:51# - lid:# - TLS leafnode handshake error: x509: certificate has expired or is not yet valid")}}, "WARNING", "expired", ""},
		{"nor one of an unknown user", []log{{n0, one(60, `[DBG] 10.9.9.9:51000 - lid:9 - User in cert ["CN=edge"], not found`), knocks(1)}}, "WARNING", "certificate", ""},
		{"and sends no message", []log{{n0, one(60, "[ERR] 10.9.9.9:51000 - rid:9 - maximum payload exceeded: 2000000 vs 1048576")}}, "WARNING", "max_payload", ""},
		{"a peer that dies as soon as it has a route", []log{{n0, each(60, 1, "[INF] 10.0.0.3:51# - rid:#"+made, "[INF] 10.0.0.3:51# - rid:#"+reset), down(20), one(81, "[INF] 10.0.0.3:6222 - rid:200"+made)}}, "WARNING", "process was gone", ""},
		{"a hub that stands still", []log{{n0, flaps}}, "WARNING", "again and again", ""},
		{"and goes on", []log{{n0, flaps, one(80, "[INF] 10.0.0.8:7422 - lid:200 - Leafnode connection created for account: SHOP"), one(300, later)}}, "CLEAR", "", ""},
		{"the first waits for the others", []log{{n0, one(2, waits), one(4, waits), one(6, waits), one(8, leads), one(30, later)}, {up(20, "n1"), one(22, waits)}}, "CLEAR", "", ""},

		{"an older copy", []log{back("n0", 60, 90, "2,500"), back("n1", 60, 80, "500")}, "WARNING", "SHOP > CARTS had 2,500 messages on n0, and 500 on n1", ""},
		{"a few were under way", []log{back("n0", 60, 90, "2,500"), back("n1", 60, 80, "2,400")}, "CLEAR", "", ""},
		{"they grew old", []log{back("n0", 60, 80, "2,500"), back("n1", 60, 200, "500")}, "CLEAR", "", ""},
		{"one after the other", []log{back("n0", 85, 90, "2,500"), back("n1", 60, 80, "500")}, "CLEAR", "", ""},
		{"without JetStream", []log{{n0, stop, one(70, "[INF] Starting nats-server"), one(70, "[INF] Server is ready")}}, "WARNING", "n0 started without JetStream", ""},

		{"a mirror before its origin", []log{{n0, one(10, missing), one(20, missing), one(200, later)}}, "CLEAR", "", ""},
		{"or without it", []log{{n0, one(10, missing), one(130, missing), one(200, later)}}, "WARNING", "mirror", ""},
		{"or refused by it", []log{{n0, one(10, missing), one(20, "[WRN] JetStream error response for create mirror consumer: maximum consumers limit reached (10026)"), one(200, later)}}, "WARNING", "mirror", ""},
		{"a signal is the last line", []log{{one(0, `[INF] Trapped "terminated" signal`)}}, "CLEAR", "was asked to stop", ""},
		{"two names, and no times", []log{{{"[INF] Starting nats-server", "[INF]   Name:     n9", "[INF] Server is ready", "[INF] Initiating Shutdown...",
			"[INF] Starting nats-server", "[INF]   Name:     n1", "[INF] JetStream cluster recovering state", "[INF] Server is ready"}}}, "WARNING", "n1 came back as n9 or the other way round", ""},
		{"another key", []log{{up(0, "n0", "[INF]   Encryption:      ChaCha20-Poly1305"), stop, up(70, "n0", noKey)}}, "FAILING", "the key does not open it", "After a kill"},
		{"a server is removed", []log{{n0, one(9, "[WRN] RAFT [yrzKKRBu - S-R3F-wODEvq0X] Evicted peers [cnrtt3eg], cluster size is now 2")},
			{up(0, "n1"), one(9, "[ERR] JetStream being DISABLED, our server was removed from the cluster")}}, "FAILING n1: the server was removed", "", ""},
	} {
		logs := map[string][]string{}
		for i, log := range tt.logs {
			logs[string(rune('a'+i))] = slices.Concat(log...)
		}
		lines := diagnose(t, logs).Page().Lines
		got := strings.Join(strings.Fields(strings.Join(lines.Text(), " ")), " ")
		if !strings.HasPrefix(got, tt.word) || !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(lines[0].Value, tt.not) {
			t.Errorf("%s: %s\n\twant %s …%s…, without %q", tt.name, got, tt.word, tt.says, tt.not)
		}
	}
}

// TestNamedOnce: a stream is one, however lines name it.
func TestNamedOnce(t *testing.T) {
	names := []string{"/js/SHOP/streams/CARTS/msgs/1.blk", "/js/SHOP/streams/CARTS/msgs/2.blk", "CARTS", "ORDERS", "SHOP > CARTS"}
	if got, want := few(names), "SHOP > CARTS and ORDERS"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestChecksCutOff: lines that end at the edge of a screen still tell for how long every check failed.
func TestChecksCutOff(t *testing.T) {
	var lines []string
	for i := range 100 {
		lines = append(lines, at(time.Duration(i)*probeEvery, `[WRN] Healthcheck failed: "JetStream is not curr`))
	}
	d := diagnose(t, map[string][]string{"n0": lines})
	if d.Verdict != results.Fail || !strings.Contains(d.Findings[0].What, "n0 has not been healthy for 16m: JetStream is not curr") {
		t.Errorf("%s", d.Page().Lines.Text())
	}
}
