package logs

import (
	"testing"
	"time"
)

// TestStepsFitVersion: only versions that delete _meta_ are asked for it.
func TestStepsFitVersion(t *testing.T) {
	for version, want := range map[string]bool{"2.12.8": true, "2.12.9": false, "2.14.0": true, "2.15.3": false} {
		full := at(time.Minute, "[ERR] Filestore [S] Critical write error: write /data/jetstream/A/streams/S/msgs/2.blk: no space left on device")
		d := diagnose(t, map[string][]string{"n0": append(banner(0, "n0", version), full)})
		if has(d.Findings[0].Now, "_meta_") != want {
			t.Errorf("%s: %q", version, d.Findings[0].Now)
		}
	}
}
