package logs

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestOtherServers: what became of a server that was dialled is told by what the logs end with.
func TestOtherServers(t *testing.T) {
	const (
		refused = "[ERR] Error trying to connect to route (attempt %d): dial tcp 10.0.0.3:6222: connect: connection refused"
		silent  = "[ERR] Error trying to connect to route (attempt %d): dial tcp 10.0.0.3:6222: i/o timeout"
		noHub   = `[ERR] Error trying to connect as leafnode to remote server "10.0.0.8:7422" (attempt %d): dial tcp 10.0.0.8:7422: connect: connection refused`
		noWest  = `[ERR] Error connecting to explicit gateway "west" (10.1.0.1:7222) at 10.1.0.1:7222 (attempt %d): dial tcp 10.1.0.1:7222: i/o timeout`
		third   = "[INF] 10.0.0.3:6222 - rid:9 - "
		made    = "Route connection created"
		hub     = "[INF] 10.0.0.8:7422 - lid:4 - Leafnode connection created for account: SHOP"
		later   = "[INF] JetStream cluster new stream leader for 'SHOP > CARTS'"
	)
	one := func(seconds int, text string) []string { return []string{at(time.Duration(seconds)*sec, "%s", text)} }
	tries := func(from, n int, format string) (lines []string) {
		for i := range n {
			lines = append(lines, at(time.Duration(from+i)*sec, format, i+1))
		}
		return lines
	}
	up := append(banner(0, "n0", "2.15.3"), one(2, third+made)...)
	killed := one(60, third+"Router connection closed: Read Error - Remote: n2, Host: 10.0.0.3:6222")
	stop, twin := one(60, "[INF] Initiating Shutdown..."), one(9, `[ERR] 10.0.0.3:6222 - rid:9 - Remote server has a duplicate name: "n0"`)
	var pods []string
	for i := range 2 * maxGroups {
		pods = append(pods, at(10*sec, strings.Replace(refused, "10.0.0.3", "pod-%d", 1), 1, i))
	}
	const noName = `[ERR] Error trying to connect to route (attempt %d): lookup for host "n2.shop": lookup n2.shop: no such host`
	stalled := one(200, "[WRN] JetStream cluster stream 'SHOP > CARTS' has NO quorum, stalled")
	stale := one(60, third+"Router connection closed: Stale Connection")
	notCurrent := func(after time.Duration) []string {
		return []string{at(after, "[INF] Server is ready"), at(after+sec/9, "[WRN] JetStream stream 'SHOP > CARTS' is not current: group node unhealthy")}
	}
	single := func(seconds int, lines ...string) (log []string) {
		for i, line := range slices.Concat([]string{"[INF] Starting nats-server"}, lines, []string{"[INF] Server is ready"}) {
			log = append(log, at(time.Duration(seconds+i)*sec, "%s", line))
		}
		return log
	}
	const dir, carts = `[INF]   Store Directory: "/js/jetstream"`, "[INF]   Restored 9 messages for stream 'SHOP > CARTS' in 1ms"
	var flaps []string
	for i := range 4 {
		flaps = slices.Concat(flaps, one(60+7*i, third+"Router connection closed: Stale Connection"), one(61+7*i, third+made))
	}
	for _, tt := range []struct {
		name            string
		log             [][]string
		word, says, not string
	}{
		{"killed", [][]string{up, killed, tries(61, 30, refused)}, "WARNING", "n2 at 10.0.0.3:6222 is down, and not back when the logs end, 29 s later", "routes"},
		{"stopped", [][]string{up, tries(61, 30, refused)}, "WARNING", "10.0.0.3:6222 is down", ""},
		{"without the first attempt", [][]string{tries(61, 30, refused)[20:]}, "WARNING", "is down", "later"},
		{"beside another's restart", [][]string{up, killed, tries(61, 9, refused), one(70, "[INF] 10.0.0.2:6222 - rid:12 - "+made), tries(61, 30, refused)[10:]}, "WARNING", "is down", ""},
		{"with the quorum", [][]string{up, killed, tries(61, 30, refused), one(80, "[WRN] JetStream cluster stream 'SHOP > CARTS' has NO quorum, stalled")}, "FAILING", "29 s later; meanwhile no quorum: SHOP > CARTS", ""},
		{"cut off", [][]string{up, killed, tries(61, 30, silent)}, "WARNING", "routes", "is down"},
		{"back", [][]string{up, tries(61, 30, refused), one(92, third+made)}, "CLEAR", "is connected since", "does that server run"},
		{"back at another address", [][]string{up, tries(61, 30, refused), one(92, "[INF] 10.0.0.7:6222 - rid:12 - "+made)}, "CLEAR", "", "is connected since"},
		{"never there", [][]string{{at(time.Hour, refused, 3600), at(2*time.Hour, refused, 7200)}}, "WARNING", "nothing listens", "is down"},
		{"gone from DNS", [][]string{up, tries(61, 9, `[ERR] Error trying to connect to route (attempt %d): lookup for host "n2.shop": lookup n2.shop: no such host`)}, "WARNING", "n2.shop is down, and not back when the logs end, 8 s later, probably", ""},
		{"given up", [][]string{up, tries(61, 3, refused), one(300, later)}, "CLEAR", "", "is down"},
		{"all are stopped", [][]string{up, tries(55, 5, refused), stop}, "CLEAR", "", "is down"},
		{"standing still", [][]string{up, flaps}, "WARNING", "again and again", "connected again"},
		{"a hub that is lost", [][]string{up, one(3, hub), tries(61, 3, noHub)}, "WARNING", "does not reach its hub", ""},
		{"and back", [][]string{up, one(3, hub), tries(61, 3, noHub), one(65, hub)}, "CLEAR", "is connected since", ""},
		{"a gateway that never answers", [][]string{up, tries(3, 1, noWest), one(300, later)}, "WARNING", "does not reach a gateway", ""},
		{"reached, and refused", [][]string{banner(0, "n0", "2.15.3"), tries(2, 1, refused), one(3, "[ERR] 10.0.0.3:6222 - rid:9 - TLS route handshake error: remote error: tls: bad certificate"),
			one(4, "[ERR] 10.0.0.3:6222 - rid:10 - TLS route handshake error: tls: failed to verify certificate: x509: certificate signed by unknown authority")}, "WARNING", "issuer is not trusted", "has reached no other"},
		{"a login that is refused", [][]string{up, one(3, "[ERR] 10.0.0.3:6222 - rid:9 - Route Error 'Authorization Violation'"), one(3, third+"Router connection closed: Parse Error"), one(4, third+made)}, "WARNING", "refuses the login", "cut off"},
		{"one name twice", [][]string{up, twin, killed}, "FAILING", "two servers have one name", "routes"},
		{"a check at the moment of the election", [][]string{up, one(5, "[INF] Self is new JetStream cluster metadata leader"), {at(5*sec+time.Millisecond, "[WRN] JetStream is not current with the meta leader")}}, "CLEAR", "no trouble in the logs", ""},
		{"renamed", [][]string{up, stop, banner(70*sec, "pod-7", "2.15.3")}, "WARNING", "n0 came back as pod-7", ""},
		{"taken out of the routes", [][]string{up, tries(61, 3, refused), one(64, "[INF] Reloaded server configuration"), one(80, later)}, "CLEAR", "", "is down"},
		{"a hub, too", [][]string{up, one(3, hub), tries(61, 3, noHub), one(64, "[INF] Reloaded server configuration"), one(900, later)}, "CLEAR", "", ""},
		{"a reload that changes nothing", [][]string{up, tries(61, 9, refused), one(64, "[INF] Reloaded server configuration")}, "WARNING", "is down", ""},
		{"a name server that refuses", [][]string{up, tries(61, 9, strings.Replace(noName, "no such host", "read udp 10.0.0.1:4000->10.96.0.10:53: read: connection refused", 1))}, "WARNING", "DNS", "is down"},
		{"a pod, by its address and then by its name", [][]string{up, tries(61, 3, refused), tries(61, 20, noName)[3:]}, "WARNING", "the server n2.shop is down", "10.0.0.3"},
		{"behind many other addresses", [][]string{up, pods, one(11, third+made), tries(61, 9, refused)}, "WARNING", "the server 10.0.0.3:6222 is down", ""},
		{"long after an earlier time", [][]string{up, tries(3, 2, refused), one(6, third+made), tries(9000, 30, refused)[20:]}, "WARNING", "is down", "later"},
		{"back, and then another error", [][]string{up, tries(3, 2, refused), one(6, third+made), tries(61, 9, "[ERR] Error trying to connect to route (attempt %d): missing port in address")}, "WARNING", "", "connected since"},
		{"known by gossip, and killed", [][]string{up, killed, tries(60, 1, refused), one(300, later)}, "WARNING", "n2 at 10.0.0.3:6222 is down", "later"},
		{"beside one that stands still", [][]string{up, killed, tries(61, 30, refused), one(66, "[INF] 10.0.0.2:6222 - rid:8 - Router connection closed: Stale Connection - Remote: n1, Host: 10.0.0.2:6222")}, "", "routes to n1 are lost, too", ""},
		{"back before the quorum went", [][]string{up, tries(61, 3, refused), one(65, third+made), stalled}, "", "no quorum", "cannot be reached"},
		{"a leaf node that comes is not the hub", [][]string{up, one(3, hub), tries(61, 3, noHub), one(64, "[INF] 10.0.0.9:50122 - lid:9 - Leafnode connection created")}, "WARNING", "does not reach its hub", ""},
		{"nor is one gateway another", [][]string{up, tries(3, 1, noWest), one(9, `[INF] 10.2.0.1:7222 - gid:5 - Outbound gateway connection to "south" (N) registered`), one(300, later)}, "WARNING", "does not reach a gateway", ""},
		{"killed, and back", [][]string{up, killed, tries(61, 3, refused), one(65, third+made)}, "WARNING", "process was gone, and is back", "cut off"},
		{"stale, and dialled", [][]string{up, stale, one(61, third+made)}, "WARNING", "may still not", "connected again"},
		{"stale, and it dials", [][]string{up, stale, one(61, "[INF] 10.0.0.3:41000 - rid:12 - "+made)}, "WARNING", "connected again", ""},
		{"stale once", [][]string{up, stale, one(61, third+made), one(300, later)}, "WARNING", "connected again", ""},
		{"refused, and so lost", [][]string{up, one(59, "[ERR] 10.0.0.3:6222 - rid:9 - Route Error 'Authorization Violation'"), killed}, "WARNING not storage: n0: the other server refuses the login", "", ""},
		{"not current at its start", [][]string{up, notCurrent(3 * sec), one(9, later)}, "CLEAR", "", ""},
		{"and later", [][]string{up, notCurrent(3 * sec), notCurrent(20 * sec)[1:], one(29, later)}, "UNKNOWN", "not current", ""},
		{"a pool's attempts of one second", [][]string{{at(61*sec, refused, 23), at(61*sec+time.Millisecond, refused, 23)}}, "WARNING", "is down", ""},
		{"its streams are gone", [][]string{single(0, dir, carts), stop, single(70, dir)}, "WARNING", "started with no stream, and had SHOP > CARTS before", ""},
		{"they are there", [][]string{single(0, dir, carts), stop, single(70, dir, carts)}, "CLEAR", "", ""},
		{"it has no JetStream now", [][]string{single(0, dir, carts), stop, single(70)}, "", "", "no stream"},
		{"not read, and dialled", [][]string{up, one(60, "[INF] 10.0.0.3:41000 - rid:7 - Router connection closed: Slow Consumer (Write Deadline)"), one(61, third+made)}, "WARNING", "may still not", "connected again"},
		{"a spare route and a start explain no lost quorum", [][]string{up, one(3, third+"Router connection closed: Client Closed"), one(9, later), one(40, "[WRN] JetStream cluster stream 'SHOP > CARTS' has NO quorum, stalled")}, "UNKNOWN", "do not show why", ""},
		{"outdated after an orderly stop", [][]string{single(0, dir, carts), stop, single(70, dir, "[WRN] Filestore [CARTS] Stream state outdated, last block has additional entries, will rebuild", carts)}, "WARNING", "their end is lost", "a kill"},
		{"restarted twice", [][]string{single(0), stop, single(70), one(80, "[INF] Initiating Shutdown..."), single(90)}, "CLEAR", "", ""},
		{"and a third time", [][]string{single(0), stop, single(70), one(80, "[INF] Initiating Shutdown..."), single(90), one(99, "[INF] Initiating Shutdown..."), single(110)}, "WARNING", "several times", ""},
		{"two servers in a file", [][]string{up, banner(3*sec, "n1", "2.15.3")}, "", "", "came back as"},
	} {
		lines := diagnose(t, map[string][]string{"n0": slices.Concat(tt.log...)}).Page().Lines
		got := strings.Join(strings.Fields(strings.Join(lines.Text(), " ")), " ")
		if !strings.HasPrefix(got, tt.word) || !strings.Contains(got, tt.says) || tt.not != "" && strings.Contains(lines[0].Value+lines[1].Value, tt.not) {
			t.Errorf("%s: %s\n\twant %s …%s…, without %q", tt.name, got, tt.word, tt.says, tt.not)
		}
	}
	anew := func(after time.Duration) []string {
		return slices.Concat([]string{at(after, "[INF] Starting nats-server"), at(after, "[INF]   Name:     n0"), at(after, "[INF] JetStream cluster bootstrapping"), at(after, "[INF] Server is ready")}, twin)
	}
	if d := diagnose(t, map[string][]string{"a": anew(0), "b": anew(2 * sec)}); len(d.Nodes) != 2 || d.Findings[0].Name != "duplicate-name" {
		t.Errorf("two logs with one name: %+v", d.Findings[0])
	}
}

// TestLogsTogether: what only the logs of several servers tell.
func TestLogsTogether(t *testing.T) {
	const route = "[INF] 10.0.0.3:6222 - rid:9 - "
	up := func(after time.Duration, name, cluster, domain string) []string {
		lines := append(banner(after, name, "2.15.3"), at(after, `[INF]   Store Directory: "/js/jetstream"`))
		if domain != "" {
			lines = append(lines, at(after, "[INF]   Domain:          %s", domain))
		}
		return append(lines, at(after+2*sec, "[INF] Cluster name is %s", cluster), at(after+2*sec, route+"Route connection created"))
	}
	lost := func(name, reason string, back time.Duration) []string {
		return append(up(0, name, "shop", ""), at(60*sec, route+"Router connection closed: %s", reason), at(back, "[INF] 10.0.0.3:41000 - rid:12 - Route connection created"))
	}
	waits := func(after time.Duration, name, then string) []string {
		return append(up(after, name, "shop", ""), at(after+3*sec, "[WRN] Waiting for routing to be established..."), at(40*sec, "[INF] %s", then))
	}
	const leads, none, other = "Self is new JetStream cluster metadata leader", "JetStream cluster no metadata leader", "Reloaded server configuration"
	early := append(waits(0, "a", other), at(5*sec, "[INF] "+leads))
	restarted := func(after time.Duration, domain string) []string {
		return slices.Concat(up(0, "b", "shop", domain), []string{at(after, "[INF] Initiating Shutdown..."), at(after, "[INF] Server Exiting..")}, up(after+5*sec, "b", "shop", ""))
	}
	for _, tt := range []struct {
		name       string
		logs       [][]string
		word, says string
	}{
		{"two domains", [][]string{up(0, "a", "shop", "hub"), up(0, "b", "shop", "edge")}, "WARNING", "a has hub, b has edge"},
		{"one without", [][]string{up(0, "a", "shop", "hub"), up(0, "b", "shop", "")}, "WARNING", "b has none"},
		{"of two clusters", [][]string{up(0, "a", "shop", "hub"), up(0, "b", "van", "edge")}, "CLEAR", ""},
		{"mended since", [][]string{up(0, "a", "shop", ""), restarted(60*sec, "edge")}, "CLEAR", ""},
		{"one joins late", [][]string{early, waits(0, "b", other), waits(20*sec, "c", other)}, "CLEAR", ""},
		{"and finds no leader", [][]string{early, waits(0, "b", other), waits(20*sec, "c", none)}, "UNKNOWN", "without a leader"},
		{"a stop resets a route", [][]string{lost("a", "Read Error", 67*sec), restarted(60*sec, "")}, "CLEAR", ""},
		{"at another time", [][]string{lost("a", "Read Error", 67*sec), restarted(30*sec, "")}, "WARNING", ""},
		{"it makes none stale", [][]string{lost("a", "Stale Connection", 67*sec), restarted(60*sec, "")}, "WARNING", ""},
		{"a partition that ends for all", [][]string{lost("a", "Stale Connection", 80*sec), lost("b", "Stale Connection", 80*sec), lost("c", "Stale Connection", 81*sec)}, "WARNING", "up to 21 s, and connected again"},
	} {
		logs := map[string][]string{}
		for i, log := range tt.logs {
			logs[string(rune('a'+i))] = log
		}
		got := strings.Join(strings.Fields(strings.Join(diagnose(t, logs).Page().Lines.Text(), " ")), " ")
		if !strings.HasPrefix(got, tt.word) || !strings.Contains(got, tt.says) {
			t.Errorf("%s: %s\n\twant %s …%s…", tt.name, got, tt.word, tt.says)
		}
	}

	// --follow tells of a peer that goes while the first word stays.
	before := append(up(0, "a", "shop", ""), at(50*sec, "[ERR] 10.0.0.9:5100 - cid:7 - maximum connections exceeded"))
	after := slices.Clone(before)
	for i := range 3 {
		after = append(after, at(time.Duration(60+i)*sec, "[ERR] Error trying to connect to route (attempt %d): dial tcp 10.0.0.3:6222: connect: connection refused", i+1))
	}
	if diagnose(t, map[string][]string{"a": before}).Same(diagnose(t, map[string][]string{"a": after})) {
		t.Error("a server that went down is no news")
	}
}
