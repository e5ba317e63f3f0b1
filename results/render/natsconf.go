package render

import (
	"fmt"
	"strings"

	"storebench/results"
)

// setting is a line of nats.conf with the reason for it.
type setting struct{ line, comment string }

// natsConf formats settings as a block for nats.conf; empty if there are none.
func natsConf(settings ...setting) string {
	if len(settings) == 0 {
		return ""
	}
	var out strings.Builder
	out.WriteString("jetstream {\n")
	for _, s := range settings {
		fmt.Fprintf(&out, "    # %s\n    %s\n", s.comment, s.line)
	}
	return out.String() + "}"
}

// recommendedSettings returns the nats.conf settings that a plan's limits assume.
func recommendedSettings(d results.Document) (settings []setting) {
	c, w := d.Verdict.Capacity, d.Profile.Workload
	if c.Recommended == nil {
		return nil
	}
	sync := setting{fmt.Sprintf("sync_interval: %q", w.SyncText()), "On power loss, a server can lose the writes of this interval."}
	if w.SyncAlways() {
		sync.comment = "Every ack waits for an fsync."
	} else if w.Sync == "always" {
		sync.comment = "Streams with persist_mode async ignore this, and can lose acknowledged messages."
	}
	settings = append(settings, sync)
	if sizes := d.Semaphore.Evaluated; len(sizes) == 1 && !d.Semaphore.Fixed {
		settings = append(settings, setting{fmt.Sprintf("max_concurrent_io: %d", sizes[0]), "As measured. Requires nats-server 2.12.14, 2.14.4 or later."})
	}
	// A limit below the stored bytes would make the server reject messages.
	if limit := min(int64(c.MaxStored), d.Volume.AvailableBytes-d.Plan.Reserve) >> 20; limit > c.Recommended.Stored>>20 {
		settings = append(settings, setting{fmt.Sprintf("max_file_store: %dMiB", limit), "For a new store: the most stored data that passes."})
	}
	return settings
}
