package machine

import (
	"cmp"
	"fmt"
	"path/filepath"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/config"
	"storebench/internal/page"
)

// AnalyzeConfig evaluates the storage settings of the nats.conf at the path name. The result
// contains no secrets. A file that does not enable JetStream counts as not checked.
func AnalyzeConfig(name string, c config.Config) diagnosis.Analysis {
	file := filepath.Base(name)
	node := diagnosis.Node{Name: cmp.Or(c.Name, file), StoreDir: c.StoreDir}
	result := diagnosis.Analysis{Source: diagnosis.Config, Nodes: []diagnosis.Node{node}}
	var a analyzer
	for _, reason := range c.Rejected {
		a.report(rejectedConfig, "%s.", reason)
	}
	if !c.JetStream && c.StoreDir == "" && c.Rejected == nil {
		result.NotChecked = append(c.Notes, file+" (it does not enable JetStream)")
		return result
	}
	if c.StoreDir == "" && c.Rejected == nil { // a server that does not start stores nothing
		a.report(temporaryStore, "%s does not set store_dir. Unless the command line does, streams are stored in /tmp/nats.", file)
	} else if c.Rejected == nil && diagnosis.IsTemporary(c.StoreDir+"/") {
		a.report(temporaryStore, "%s sets store_dir to %s, which is emptied at boot or periodically.", file, c.StoreDir)
	}
	if c.MaxFileStore == 0 && c.Rejected == nil {
		a.report(advisory("no-max-file-store", "max_file_store is not set"), "The default is %s of the free space at startup, so it can change with each restart.", percent(defaultStoreFraction))
	}
	if c.MaxConcurrentIO > 0 && c.MaxConcurrentIO <= smallSemaphore {
		a.report(semaphoreAdvisory, "%s sets max_concurrent_io to %d (default: 4,096), so Raft votes can time out.", file, c.MaxConcurrentIO)
	}
	if c.SyncAlways {
		a.report(advisory("sync-always", "Every write waits for an fsync"), "%s sets sync_interval to always, so fsync latency limits throughput.", file)
	}
	for i := range a.findings {
		a.findings[i].Nodes = []string{node.Name}
	}
	a.details.Add("store_dir", c.StoreDir)
	if c.MaxFileStore > 0 {
		a.details.Add("max_file_store", page.Size(c.MaxFileStore))
	}
	if c.MaxConcurrentIO > 0 {
		a.details.Add("max_concurrent_io", fmt.Sprintf("%d", c.MaxConcurrentIO))
	}
	if c.SyncInterval > 0 {
		a.details.Add("sync_interval", c.SyncInterval.String())
	}
	a.details.Add("cipher", string(c.Cipher))
	a.details.Add("note", c.Notes...)
	result.NotChecked = []string{"the other settings of " + file + " (use nats-server -t)"}
	result.Checked, result.Findings, result.Overview = file, a.findings, []page.Part{{Title: "Configuration " + file, Lines: a.details}}
	return result
}
