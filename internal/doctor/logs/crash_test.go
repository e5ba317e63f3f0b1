package logs

import (
	"strings"
	"testing"
)

// TestCrash: the answer says what the goroutine that crashed was doing, whether the server was to stop, and what it had just warned of.
func TestCrash(t *testing.T) {
	const (
		of      = "github.com/nats-io/nats-server/v2/server."
		why     = "panic: assignment to entry in nil map\n"
		stop    = "[INF] Initiating Shutdown...\n"
		warning = `[ERR] 10.0.0.9:5100 - cid:7 - Publish Violation - Subject "carts"` + "\n"
	)
	stack := func(calls ...string) string {
		return "goroutine 7 [running]:\n" + of + strings.Join(calls, "(0x1)\n"+of) + "(0x1)\n"
	}
	reload := stack("(*Account).clear", "(*Server).reloadOptions")
	checkOutcomes(t, []outcome{
		{"in words", why + reload, "while it reloaded its configuration: panic", "shutting"},
		{"by name", why + stack("(*client).flush", "(*client).writeLoop", "(*Server).startGoRoutine.func1"), "while it ran (*client).writeLoop", ""},
		{"raised again", "panic: boom [recovered]\n\tpanic: boom\n" + reload, "in (*Account).clear", ""},
		{"in a shutdown", why + stack("(*Server).closeAll", "(*Server).Shutdown"), "while it was shutting down", "restart no other"},
		{"behind a stop, which may be another life's", stop + why + reload, "reloaded", "shutting"},
		{"in a shutdown, and then at work", why + stack("(*Server).Shutdown") + "[INF] Starting nats-server\n" + why + reload, "FAILING n0: the server crashed while it reloaded", "anyway"},
		{"outside of the server", why + "goroutine 5 [running]:\nmain.handler(0x1)\n" + reload, "nil map", "(*Account).clear"},
		{"a warning of the life before", warning + "[INF] Starting nats-server\n" + why + reload, "crashed", "before"},
		{"one of another process", warning + " [8] 2026/05/02 03:10:00.200000 [INF] Server is ready\n" + why + reload, "crashed", "before"},
		{"after an earlier one", stop + "[INF] Starting nats-server\n" + why + reload, "reloaded", "shutting"},
		{"another goroutine", why + stack("(*client).flush") + stack("(*Server).Shutdown"), "in (*client).flush", "while"},
		{"who began it", why + stack("(*client).flush") + "created by " + of + "(*Server).EnableJetStream in goroutine 1", "in (*client).flush", "while"},
		{"two crashes", "[INF] Server is ready\n" + why + "[INF] Starting nats-server\npanic: boom\n" + reload, "nil map (a mistake in its program) since", ""},
		{"a warning before", "[INF] Server is ready\n" + warning + why + reload, "before last warning, at 03:10:10, maybe long before: 10.0.0.9:5100 - cid:7 - Publish Violation", ""},
		{"one some time before", warning + "[INF] Server is ready\n" + why + reload, "crashed", "before"},
	})

	ready := at(0, "[INF] Server is ready")
	d := diagnose(t, map[string][]string{"n0": {ready, why}, "n1": {ready, at(sec, "[WRN] The moon is full"), why + reload}})
	if a, b := d.Findings[0], d.Findings[1]; len(a.Nodes) != 1 || a.Before != "" || strings.Contains(a.What, "reloaded") || b.Nodes[0] != "n1" || b.Before == "" {
		t.Errorf("crashes of two servers: %+v\n%+v", a, b)
	}
	const twice = "panic: close of nil channel\n"
	for log, want := range map[string]bool{
		twice + stack("(*Server).Shutdown") + "main.stop(0x1)":               true,
		twice + stack("(*Server).Shutdown", "(*Server).handleSignals.func1"): false,
		why + stack("(*raft).StepDown", "(*Server).lameDuckMode"):            false,
	} {
		if then := diagnose(t, map[string][]string{"n0": {ready, log}}).Findings[0].After; has(then, "NoSigs") != want {
			t.Errorf("%s: %q", log, then)
		}
	}
}
