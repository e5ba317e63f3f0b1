package render

import (
	"fmt"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"

	"storebench/results"
)

// setting is a line of nats.conf with its evidence and the server versions that support it.
type setting struct{ line, evidence, versions string }

// semaphoreVersions names the servers that support max_concurrent_io.
const semaphoreVersions = "nats-server 2.12.14, 2.14.4 and later"

// natsConf formats settings as a block for nats.conf, with their evidence as comments; empty if there
// are none.
func natsConf(settings ...setting) string {
	if len(settings) == 0 {
		return ""
	}
	const width = 80
	var out strings.Builder
	out.WriteString("jetstream {\n")
	for _, s := range settings {
		for _, comment := range []string{s.evidence, s.versions} {
			for line := range strings.SplitSeq(text.WrapSoft(sanitize(comment), width), "\n") {
				fmt.Fprintf(&out, "    # %s\n", strings.TrimSpace(line))
			}
		}
		fmt.Fprintf(&out, "    %s\n", s.line)
	}
	out.WriteString("}")
	return out.String()
}

// recommendedSettings returns the settings with which a plan sustained the workload, and a
// max_file_store that leaves the free-space reserve.
func recommendedSettings(d results.Document) []setting {
	var settings []setting
	for _, f := range d.Verdict.Findings {
		if !f.Planned() || f.Status != results.Pass {
			continue
		}
		evidence := fmt.Sprintf("%s: %s carried with it, %s asked", findingTitle(f), formatObserved(f), strings.TrimPrefix(formatThreshold(f), ">= "))
		switch d.Plan.Dimension(f).Setting {
		case "sync_interval":
			settings = append(settings, syncSetting(d.Profile.Workload.Sync, evidence))
		case "max_concurrent_io":
			if sizes := d.Semaphore.Evaluated; len(sizes) == 1 {
				settings = append(settings, setting{fmt.Sprintf("max_concurrent_io: %d", sizes[0]), evidence, semaphoreVersions})
			}
		}
	}
	if usable := d.Volume.AvailableBytes - d.Plan.Reserve; d.Plan.Reserve > 0 && usable >= 1<<20 {
		settings = append(settings, setting{
			fmt.Sprintf("max_file_store: %dMiB", usable>>20),
			fmt.Sprintf("%s were available on this volume, and %s stay free", formatBytes(d.Volume.AvailableBytes), formatBytes(d.Plan.Reserve)),
			"every nats-server",
		})
	}
	return settings
}

func syncSetting(sync, evidence string) setting {
	if sync == "always" {
		return setting{"sync_interval: always", evidence, "nats-server 2.10 and later; from 2.10.23 on in the Raft logs too"}
	}
	return setting{`sync_interval: "2m"`, evidence, "nats-server 2.10 and later, whose default it is"}
}
