package machine

import (
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/config"
)

// Settings judges what a nats.conf says about the disk, wherever its server is.
func Settings(name string, c config.Config) (found []*finding.Finding) {
	if !c.JetStream {
		return nil
	}
	if c.StoreDir == "" || strings.HasPrefix(c.StoreDir, "/tmp") {
		f := finding.TemporaryStore.Says("%s: streams are stored in a temporary directory (store_dir), and lost at the next reboot", name)
		found = append(found, f)
	}
	if c.MaxFileStore == 0 {
		f := finding.MaxFileStore.Says("%s: max_file_store is not set: a server takes 75 %% of what is free at its start, which becomes less as the store grows", name)
		f.Threshold, f.After = "", []string{"max_file_store below the size of the volume"}
		found = append(found, f)
	}
	if c.MaxConcurrentIO > 0 && float64(c.MaxConcurrentIO) <= finding.FewSlots.Value {
		found = append(found, finding.SlotsFew.On("remove max_concurrent_io from nats.conf").Says("%s: max_concurrent_io is %d", name, c.MaxConcurrentIO))
	}
	return found
}
