package store

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/nats/rehearsal"
	"storebench/internal/nats/storedir"
	"storebench/results"
)

// TestAddRehearsal: what a rehearsal found is the worst finding's status and stands in the first sentence; one that
// found nothing says what was tried.
func TestAddRehearsal(t *testing.T) {
	const orders = "$G > ORDERS"
	next := rehearsal.Start{Kind: rehearsal.Next, Version: "2.12.4"}
	failed, complaining := next, next
	failed.Failed = "Can't start JetStream"
	complaining.Said = []rehearsal.Said{{Level: "warning", Text: `Error recreating stream "ORDERS": permission denied`, Grave: true, Count: 1}}
	crashed := rehearsal.Start{Kind: rehearsal.Crashed, Version: "2.12.4"}
	tests := []struct {
		name   string
		report rehearsal.Report
		status results.Status
		found  []string
		says   string
	}{
		{"healthy", rehearsal.Report{Starts: []rehearsal.Start{next, crashed}}, results.Pass, nil, "every stream comes back, after a crash too"},
		{"there and back", rehearsal.Report{Starts: []rehearsal.Start{next, {Kind: rehearsal.Other, Version: "2.15.3"}, {Kind: rehearsal.Back}, crashed}}, results.Pass, nil, "it can go to 2.15.3 and back"},
		{"written by an older one", rehearsal.Report{Writer: "2.10", Starts: []rehearsal.Start{next}}, results.Pass, nil, "nats-server 2.10 wrote the store"},
		{"live", rehearsal.Report{Changed: []string{orders}, Starts: []rehearsal.Start{next}}, results.Pass, nil, "a server writes to 1 stream"},
		{"messages lost", rehearsal.Report{Starts: []rehearsal.Start{next, crashed}, Losses: []rehearsal.Loss{{Stream: orders, After: rehearsal.Crashed, What: rehearsal.Messages, Had: 1000, Has: 680}}},
			results.Fail, []string{"restart-loses-messages"}, "$G > ORDERS: 680 of 1,000"},
		{"deleted, with the reason", rehearsal.Report{Starts: []rehearsal.Start{complaining}, Losses: []rehearsal.Loss{{Stream: orders, After: rehearsal.Next, What: rehearsal.Deleted}}},
			results.Fail, []string{"restart-deletes-streams"}, `$G > ORDERS (Error recreating stream "ORDERS": permission denied)`},
		{"does not start", rehearsal.Report{Starts: []rehearsal.Start{failed}}, results.Fail, []string{"start-fails"}, "Can't start JetStream"},
		{"complains", rehearsal.Report{Starts: []rehearsal.Start{complaining}}, results.Warn, []string{"start-complains"}, "permission denied"},
		{"stopped", rehearsal.Report{Stopped: "the starts were stopped after 10m0s", Starts: []rehearsal.Start{next}}, results.Warn, []string{"rehearsal-incomplete"}, "stopped after 10m0s"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			i := Inspect(&storedir.Store{ReadAt: time.Now()}, Volume{})
			i.AddRehearsal(&test.report)
			var found []string
			for _, f := range i.Findings {
				found = append(found, f.Name)
			}
			var text strings.Builder
			if err := i.Page().Text(&text); err != nil {
				t.Fatal(err)
			}
			flat := strings.Join(strings.Fields(text.String()), " ")
			if good := strings.Contains(flat, "every stream comes back"); good != (test.found == nil || test.found[0] == "start-complains") {
				t.Errorf("that every stream comes back is said: %v", good)
			}
			if i.Status != test.status || !slices.Equal(found, test.found) || !strings.Contains(i.Summary()+flat, test.says) {
				t.Errorf("%v, %q, want %v, %q with %q:\n%s", i.Status, found, test.status, test.found, test.says, text.String())
			}
		})
	}
}
