package render

import (
	"fmt"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/results"
)

// setting is a line of nats.conf, with what speaks for it and the servers that know it.
type setting struct{ line, evidence, versions string }

// slotsVersions are the servers that take max_concurrent_io.
const slotsVersions = "nats-server 2.12.14, 2.14.4 and later"

// natsConf writes settings to be pasted into nats.conf, each below what speaks for it; empty
// where there are none.
func natsConf(settings ...setting) string {
	if len(settings) == 0 {
		return ""
	}
	const width = 80
	var out strings.Builder
	out.WriteString("jetstream {\n")
	for _, s := range settings {
		for _, comment := range []string{s.evidence, s.versions} {
			for line := range strings.SplitSeq(text.WrapSoft(clean(comment), width), "\n") {
				fmt.Fprintf(&out, "    # %s\n", strings.TrimSpace(line))
			}
		}
		fmt.Fprintf(&out, "    %s\n", s.line)
	}
	out.WriteString("}")
	return out.String()
}

// supported are the settings that the figures of a plan speak for: those that it ran with
// where the volume carries what is asked, and the room that it leaves.
func supported(d results.Document) []setting {
	var all []setting
	for _, f := range d.Verdict.Findings {
		if !f.Planned() || f.Status != results.Pass {
			continue
		}
		carries := fmt.Sprintf("%s: %s carried with it, %s asked", titleOf(f), observed(f), strings.TrimPrefix(bound(f), ">= "))
		switch d.Plan.Dimension(f).Setting {
		case "sync_interval":
			all = append(all, syncSetting(d.Profile.Workload.Sync, carries))
		case "max_concurrent_io":
			if judged := d.Semaphore.Evaluated; len(judged) == 1 {
				all = append(all, setting{fmt.Sprintf("max_concurrent_io: %d", judged[0]), carries, slotsVersions})
			}
		}
	}
	if room := d.Volume.AvailableBytes - d.Plan.Reserve; d.Plan.Reserve > 0 && room >= 1<<20 {
		all = append(all, setting{
			fmt.Sprintf("max_file_store: %dMiB", room>>20),
			fmt.Sprintf("%s were available on this volume, and %s stay free", formatBytes(d.Volume.AvailableBytes), formatBytes(d.Plan.Reserve)),
			"every nats-server",
		})
	}
	return all
}

func syncSetting(sync, evidence string) setting {
	if sync == "always" {
		return setting{"sync_interval: always", evidence, "nats-server 2.10 and later; from 2.10.23 on in the Raft logs too"}
	}
	return setting{`sync_interval: "2m"`, evidence, "nats-server 2.10 and later, whose default it is"}
}
