package logs

import (
	"strings"
	"testing"
	"time"
)

// TestUndated: lines without times never tell that a server is back, as the newest one may stand first.
func TestUndated(t *testing.T) {
	const (
		refused = "[ERR] Error trying to connect to route (attempt 1): dial tcp 10.0.0.3:6222: connect: connection refused\n"
		made    = "[INF] 10.0.0.3:6222 - rid:9 - Route connection created\n"
		left    = "[INF] 10.0.0.3:6222 - rid:9 - Router connection closed: Client Closed\n"
		lost    = "[INF] 10.0.0.3:6222 - rid:9 - Router connection closed: Read Error\n"
		noHub   = `[ERR] Error trying to connect as leafnode to remote server "10.0.0.8:7422" (attempt 1): dial tcp 10.0.0.8:7422: i/o timeout` + "\n"
		hub     = "[INF] 10.0.0.8:7422 - lid:4 - Leafnode connection created for account: SHOP\n"
	)
	for _, log := range []string{refused + left + made, refused + lost + made, lost + made, noHub + hub} {
		first := diagnoseFiles(t, []file{{"n0", log}}, time.Time{}).Page().Lines[0]
		if first.Name != "WARNING" || strings.Contains(first.Value, "connected") {
			t.Errorf("%s%s %s", log, first.Name, first.Value)
		}
	}
}
