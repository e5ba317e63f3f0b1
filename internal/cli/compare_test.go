package cli

import "testing"

func TestParseThreshold(t *testing.T) {
	for text, want := range map[string]float64{"20%": .2, "0%": 0, "2.5%": .025, "150%": 1.5} {
		if got, err := parseRegression(text); err != nil || *got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"20", "%", "-1%", "NaN%", "1e9%", "a%"} {
		if _, err := parseRegression(text); exitCode(err) != exitUsage {
			t.Errorf("%q: got %v, want a usage error", text, err)
		}
	}
}
