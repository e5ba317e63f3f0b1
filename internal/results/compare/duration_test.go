package compare

import (
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/results"
	"storebench/internal/text/units"
)

func TestOnlyAChosenDurationIsADifference(t *testing.T) {
	for _, tt := range []struct {
		profile  string
		was, now time.Duration
		differs  bool
	}{
		{"raft", 77 * time.Second, 66 * time.Second, false},
		{"raft", 73 * time.Second, 66 * time.Second, false},
		{"quick", 29 * time.Second, 34 * time.Second, false},
		{"mine", 77 * time.Second, 66 * time.Second, false},
		{"raft", 77 * time.Second, 5 * time.Minute, true},
		{"raft", 29 * time.Second, 34 * time.Second, true},
		{"mine", 34 * time.Second, 66 * time.Second, true},
	} {
		settings := func(d time.Duration) []Setting {
			return settingsOf(&results.Run{Profile: results.Profile{Name: tt.profile, Duration: units.Duration(d)}})
		}
		if changed := changedSettings(settings(tt.was), settings(tt.now)); (changed != nil) != tt.differs {
			t.Errorf("%s with %v and %v: changed settings %v", tt.profile, tt.was, tt.now, changed)
		}
	}
}

func TestDefaultDurationsAreListed(t *testing.T) {
	for _, name := range profiles.Names() {
		p, err := profiles.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		if got := (results.Profile{Name: name, Duration: p.Duration}).DurationSetting(); got != "the default of "+name {
			t.Errorf("add %v to the defaultDurations of %s in results/migrate.go", p.Duration, name)
		}
	}
}
