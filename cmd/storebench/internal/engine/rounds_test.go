package engine

import (
	"maps"
	"testing"
	"time"

	"storebench/results"
)

// Undecided steps share the rest of the budget by time, and not by rounds.
func TestFurtherSet(t *testing.T) {
	e, undecided := &engine{plan: &plan{}}, map[string]bool{}
	for name, longest := range map[string]time.Duration{"group": 7 * time.Second, "sync": 2 * time.Second, "flush": time.Second, "decided": time.Minute, "cut": time.Minute, "canary": 0} {
		s := &plannedStep{Step: results.Step{Name: name, Beside: name == "canary"}, longest: longest, stopped: name == "cut"}
		e.plan.steps, undecided[s.Title()] = append(e.plan.steps, s), name != "decided"
	}
	got := map[string]int{}
	for _, s := range e.furtherSet(undecided) {
		got[s.Name]++
	}
	if want := map[string]int{"group": 1, "sync": 3, "flush": mostInSet}; !maps.Equal(got, want) {
		t.Errorf("rounds %v, want %v", got, want)
	}
}
