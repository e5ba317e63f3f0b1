package checkup

import (
	"strings"
	"testing"

	"storebench/internal/doctor/finding"
	"storebench/internal/doctor/logs"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/serverlog"
	"storebench/internal/nats/storedir"
	"storebench/results"
)

// TestNoBetterThanItsParts: healthy servers do not turn what a log or a store tells into good news.
func TestNoBetterThanItsParts(t *testing.T) {
	const (
		at      = "[7] 2026/12/17 09:00:00.000000 "
		ready   = at + "[INF] Server is ready\n"
		later   = "[7] 2026/12/17 09:00:05.000000 "
		refused = ready + at + "[ERR] Failed to reload server configuration: config reload not supported for jetstream storage directory\n"
		login   = at + "[ERR] 10.0.0.9:40000 - cid:6 - authentication error\n"
	)
	logged := func(text string, found bool) Seen {
		l := logs.Lines{Whole: found}
		if err := (serverlog.Parser{}).Read(strings.NewReader(text), l.Source("nats-0").Add); err != nil {
			t.Fatal(err)
		}
		return Seen{Logs: l.Diagnose()}
	}
	stored := func(about *finding.About) Seen {
		return Seen{Store: &store.Inspection{Store: &storedir.Store{}, Findings: []*finding.Finding{about.In([]string{"SHOP > ORDERS"}, "this")}}}
	}
	for name, test := range map[string]struct {
		part Seen
		want results.Status
		says string
	}{
		"blocks are missing":          {stored(finding.BlockGap), results.Warn, "SHOP > ORDERS"},
		"a consumer's state is gone":  {stored(finding.DamagedFile), results.Warn, "SHOP > ORDERS"},
		"blocks are small":            {stored(finding.SmallBlocks), results.Pass, "no log was read"},
		"a reload failed":             {logged(refused, true), results.Warn, "not reloaded"},
		"and the next one worked":     {logged(refused+later+"[INF] Reloaded server configuration\n", true), results.Pass, "healthy"},
		"a limit was reached earlier": {logged(ready+at+"[ERR] 10.0.0.9:40000 - cid:6 - maximum connections exceeded\n", true), results.Pass, "healthy"},
		"the log is not understood":   {logged(ready+strings.Repeat("something else\n", 50), false), results.Inconclusive, "not understood"},
		"an excerpt about a login":    {logged(login, false), results.Warn, "login"},
		"a day with one bad login":    {logged(login, true), results.Pass, "no store was read"},
		"a store took too long":       {Seen{Missed: []Missed{{What: "the store /data"}}}, results.Pass, "not looked at: the store /data"},
	} {
		seen := seenOf(t, "healthy")
		seen.Add(&test.part)
		c := Check(seen)
		if lines := c.Page().Lines; c.Verdict != test.want || !strings.Contains(lines[0].Value, test.says) || len(lines.Text()) > finding.MostLines {
			t.Errorf("%s: want %s, %q:\n%s", name, test.want, test.says, strings.Join(lines.Text(), "\n"))
		}
	}
}

// TestAcuteFirst: a warning of the store stands behind what is wrong with the servers now.
func TestAcuteFirst(t *testing.T) {
	seen := seenOf(t, "route")
	seen.Store = &store.Inspection{Store: &storedir.Store{}, Findings: []*finding.Finding{finding.BlockGap.Says("this")}}
	if found := Check(seen).Findings; !found[0].Is(finding.Network) || !found[len(found)-1].Is(finding.BlockGap) {
		t.Errorf("first %s, last %s", found[0].Name, found[len(found)-1].Name)
	}
}
