package logs

import (
	"slices"
	"strings"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
)

// storageFinding returns a Failing finding that is attributed to storage.
func storageFinding(id string, answer diagnosis.Answer, kind diagnosis.Kind, summary string, evidence ...string) diagnosis.Finding {
	return diagnosis.Finding{ID: id, Severity: diagnosis.Failing, Storage: answer, Kind: kind, Summary: summary, Evidence: evidence}
}

// nonStorageFinding returns a finding for a failure that the log does not attribute to storage.
func nonStorageFinding(id, summary string, steps ...diagnosis.Step) diagnosis.Finding {
	return diagnosis.Finding{ID: id, Severity: diagnosis.Failing, Storage: diagnosis.None, Summary: summary, Steps: steps}
}

// errorRule turns the lines of some signals into a finding that quotes one of them.
type errorRule struct {
	signals []signal
	finding diagnosis.Finding
	// refine, if set, adjusts the finding to its context. It returns false to discard it.
	refine func(*incident, *total, *diagnosis.Finding) bool
}

// faults returns the signals of the given faults.
func faults(list ...serverlog.Fault) (signals []signal) {
	for _, f := range list {
		signals = append(signals, faultSignal(f))
	}
	return signals
}

// unexplained returns a finding for a failed store whose reason the log does not give.
func unexplained(id, summary string) diagnosis.Finding {
	return diagnosis.Finding{ID: id, Severity: diagnosis.Failing, Storage: diagnosis.Unknown, StoreFailed: true, Summary: summary,
		Steps: []diagnosis.Step{diagnosis.CopyStore, diagnosis.KernelLog, diagnosis.CheckSpace}}
}

// storageFaults are the signals that explain a failed write.
var storageFaults = append(faults(serverlog.IOFailure, serverlog.OSError, serverlog.ReadOnly, serverlog.NoSpace, serverlog.StoreLimit, serverlog.Permission,
	serverlog.Missing, serverlog.Corrupt, serverlog.BadKey, serverlog.NoFiles), raftFileMissing)

// errorRules are ordered so that a cause precedes its effects.
var errorRules = []errorRule{
	{[]signal{orphaned}, storageFinding("orphans-deleted", diagnosis.Likely, diagnosis.Damaged, "{node} deleted streams as orphans",
		"The cluster's metadata did not list them. A stream that was deleted while this server was down looks the same."),
		func(_ *incident, _ *total, f *diagnosis.Finding) bool {
			f.Urgent = diagnosis.OrphanWarning
			f.Steps = []diagnosis.Step{
				{Text: "Copy the store of every server before any restart.", Command: diagnosis.CopyStore.Command},
				diagnosis.QueryServers,
				diagnosis.RestoreData,
			}
			return true
		}},
	{faults(serverlog.IOFailure), storageFinding("io-error", diagnosis.Yes, diagnosis.IOError, "The volume of {node} returns I/O errors"), nil},
	{faults(serverlog.ReadOnly), storageFinding("read-only", diagnosis.Yes, diagnosis.IOError, "The file system of {node} is read-only",
		"Either it was mounted read-only, or the kernel remounted it after an I/O error."), nil},
	{append(faults(serverlog.NoSpace), disabled), storageFinding("volume-full", diagnosis.Likely, diagnosis.Full, "The volume of {node} is probably full"), refineFull},
	{faults(serverlog.StoreLimit), storageFinding("store-limit", diagnosis.Yes, diagnosis.Full, "{node} reached the JetStream storage limit",
		"For file streams the limit is max_file_store, by default 75% of the free space at startup. The max_bytes of streams count against it."),
		withSteps(diagnosis.CheckSpace, diagnosis.FindLargest, diagnosis.Step{Text: "Raise max_file_store (max_memory_store for a memory stream), and enlarge the volume if necessary."})},
	{faults(serverlog.BadKey), storageFinding("bad-key", diagnosis.Yes, diagnosis.Damaged, "{node} cannot decrypt the store",
		"The encryption key is missing or different, or a key file is damaged."),
		withSteps(diagnosis.CopyStore, diagnosis.Step{Text: "Check that the key and cipher are those that wrote the store. Do not recreate the streams."})},
	{faults(serverlog.Permission), storageFinding("permission", diagnosis.Yes, diagnosis.Permission, "The store of {node} is not accessible"),
		func(_ *incident, t *total, f *diagnosis.Finding) bool {
			if strings.Contains(t.example, "is not writable") {
				f.Storage = diagnosis.Likely
				f.Evidence = []string{"The server also logs this for a full or read-only volume."}
			} else if t.mayDeleteMeta() && !containsAny(t.example, "storage directory", "Can't start") {
				f.Urgent = diagnosis.LostMetaWarning
			}
			return true
		}},
	{append(faults(serverlog.Missing), raftFileMissing), storageFinding("files-missing", diagnosis.Yes, diagnosis.Damaged, "Files have disappeared from the store of {node}"), refineMissing},
	{faults(serverlog.OSError), storageFinding("os-error", diagnosis.Likely, diagnosis.IOError, "File operations fail in the store of {node}"),
		withSteps(diagnosis.Step{Text: "On {node}, check the path in the error and its mount.", Command: "namei -l {store}/jetstream; findmnt -T {store}"},
			diagnosis.KernelLog, diagnosis.Step{Text: "Correct store_dir or the mount, or move the store to a local ext4 or XFS volume."}, diagnosis.Restart)},
	{faults(serverlog.Corrupt), storageFinding("corrupt", diagnosis.Likely, diagnosis.Damaged, "The store of {node} is probably damaged"), refineDamage},
	{[]signal{messagesLost}, storageFinding("messages-lost", diagnosis.Likely, diagnosis.Damaged, "A stream on {node} has probably lost its newest messages",
		"At startup a consumer was ahead of its stream, as after a power loss before fsync."), nil},
	{[]signal{notOpened}, storageFinding("store-not-opened", diagnosis.Likely, diagnosis.Damaged, "{node} cannot load a stream, probably because of its files"), unlessExplained},
	{[]signal{crashedOnFile}, storageFinding("crash-in-recovery", diagnosis.Likely, diagnosis.Damaged, "{node} crashed while reading a probably damaged file",
		"That function parses a file of the store."), nil},
	{[]signal{indexDamaged}, diagnosis.Finding{ID: "index-damaged", Severity: diagnosis.Warning, Storage: diagnosis.Likely, Kind: diagnosis.Damaged,
		Summary: "A stream index on {node} was probably damaged", Evidence: []string{"The server rebuilds it from the message blocks, which slows the start."}}, refineDamage},
	{[]signal{kernelError}, storageFinding("kernel-io-error", diagnosis.Likely, diagnosis.IOError, "The kernel of {node} reports I/O errors",
		"The log does not show whether the store is on that device."), nil},
	{[]signal{blockedInIO}, storageFinding("blocked-in-io", diagnosis.Likely, diagnosis.Slow, "The volume of {node} probably hung",
		"A thread of nats-server was blocked in the kernel for minutes."), nil},
	{faults(serverlog.AccountLimit), storageFinding("account-limit", diagnosis.Likely, diagnosis.Full, "An account has reached its JetStream limit on {node}"),
		withSteps(diagnosis.Step{Text: "Compare the account's usage with its limits, and raise them.", Command: "nats account info"}, diagnosis.FindLargest)},

	{[]signal{notLoaded}, unexplained("not-loaded", "JetStream data failed to load on {node}"), unlessExplained},
	{[]signal{writeFailed}, unexplained("write-failed", "JetStream writes failed on {node}"), refineWriteFailure},

	{faults(serverlog.NoFiles), nonStorageFinding("file-limit", "{node} ran out of file descriptors", diagnosis.Step{Text: "Raise the open-file limit of {node} (LimitNOFILE, ulimit -n)."}, diagnosis.Restart), nil},
	{faults(serverlog.NoMemory), nonStorageFinding("out-of-memory", "{node} ran out of memory", diagnosis.RaiseMemory, diagnosis.ProfileHeap, diagnosis.Restart), nil},
	{faults(serverlog.MemoryLimit), nonStorageFinding("memory-store-limit", "{node} reached max_memory_store", diagnosis.FindLargest, diagnosis.Step{Text: "Raise max_memory_store."}, diagnosis.Restart), nil},
	{[]signal{crashed}, nonStorageFinding("crash", "{node} crashed or was killed", diagnosis.CheckExit),
		func(in *incident, t *total, f *diagnosis.Finding) bool {
			if slices.Contains(t.subjects, "oom-kill") {
				f.Summary = "{node} ran out of memory"
				f.Steps = []diagnosis.Step{diagnosis.RaiseMemory, diagnosis.ProfileHeap}
			} else if strings.Contains(t.example, "thread exhaustion") {
				f.Storage = diagnosis.Unknown
				f.Summary = "{node} ran out of threads"
				f.Steps = nil
				f.Evidence = []string{"Each blocked system call occupies a thread, so a hung volume can cause this."}
			} else if containsAny(t.example, "panic: ", "fatal error: ", "nats-io/") {
				f.Summary = "{node} crashed"
				f.Steps = []diagnosis.Step{{Text: "Upgrade nats-server, or report the stack trace to its maintainers."}}
			}
			return true
		}},
	{[]signal{fatal}, nonStorageFinding("fatal-error", "{node} exited with a fatal error", diagnosis.Step{Text: "Correct the error above, and start {node} again."}), nil},
	{[]signal{rejected}, nonStorageFinding("rejected", "{node} rejected a stored stream or consumer", diagnosis.CopyStore,
		diagnosis.Step{Text: "Start the nats-server version and configuration that last loaded it."}), nil},
	{[]signal{inMemory}, diagnosis.Finding{ID: "memory-group", Severity: diagnosis.Warning, Storage: diagnosis.None, Summary: "A memory Raft group degraded on {node}",
		Evidence: []string{"The M in its name marks a group whose log is in memory, not on the volume."}, Steps: []diagnosis.Step{diagnosis.ReduceLoad, diagnosis.CheckPeers}},
		func(_ *incident, t *total, f *diagnosis.Finding) bool {
			if strings.Contains(t.example, "Critical write error") { // the group stops
				f.Severity = diagnosis.Failing
				f.Steps = []diagnosis.Step{diagnosis.CheckPeers, diagnosis.Restart}
			}
			return true
		}},
}

// lookalikes are nats-server bugs that resemble a storage fault.
var lookalikes = []struct{ text, note string }{
	{"unable to recover keys", "If the key is unchanged: before 2.11.12 and 2.12.4, a kill can make the server overwrite a stream's key file."},
	{"s2: corrupt input", "A server bug can also cause this in a compressed stream after a crash."},
	{"indexCacheBuf corrupt", "Server bugs can also cause this in compressed or encrypted streams, or with a message over 32 MiB."},
	{"block data missing", "A server bug can also cause this after a kill, when the index names a block that was removed."},
	{"open : no such file", "The block has no file name, which a server bug can also cause."},
	{"no message found", "In 2.14.0 to 2.14.3, a race with a per-subject limit causes this error on a healthy disk."},
	{"message to", "A message over 32 MiB causes this error on a healthy disk."},
}

// errorFindings applies errorRules to the incident.
func (in *incident) errorFindings() (findings []diagnosis.Finding) {
	for _, rule := range errorRules {
		t := in.sum(rule.signals...)
		if t.count == 0 {
			continue
		}
		f := rule.finding
		if rule.refine != nil && !rule.refine(in, t, &f) {
			continue
		}
		f = t.apply(f, t.quote())
		for _, bug := range lookalikes {
			if f.Storage != diagnosis.None && strings.Contains(t.example, bug.text) {
				f.Evidence = append(f.Evidence, bug.note)
			}
		}
		findings = append(findings, f)
	}
	return findings
}

// withSteps returns an errorRule.refine function that sets the finding's steps.
func withSteps(steps ...diagnosis.Step) func(*incident, *total, *diagnosis.Finding) bool {
	return func(_ *incident, _ *total, f *diagnosis.Finding) bool {
		f.Steps = steps
		return true
	}
}

// unlessExplained is an errorRule.refine function that discards the finding if the same nodes logged a
// more specific storage fault.
func unlessExplained(in *incident, t *total, _ *diagnosis.Finding) bool {
	return in.sumOn(t.nodes, storageFaults...).count == 0
}

// refineDamage confirms damage if the line names it. The server logs some of these lines for any failed read.
func refineDamage(_ *incident, t *total, f *diagnosis.Finding) bool {
	if containsAny(strings.ToLower(t.example), "corrupt", "checksum", "too short", "missing") {
		f.Confirm()
	}
	return f.Severity == diagnosis.Warning || addLostMetaWarning(t, f)
}

// addLostMetaWarning adds LostMetaWarning if the lines concern the meta group. It returns true.
func addLostMetaWarning(t *total, f *diagnosis.Finding) bool {
	if slices.Contains(t.subjects, "_meta_") || strings.Contains(t.example, "_meta_") {
		f.Urgent = diagnosis.LostMetaWarning
	}
	return true
}

// mayDeleteMeta reports whether a node may have deleted _meta_ when it disabled JetStream. Clustered
// servers do so up to 2.12.8, and in 2.14.0.
func (t *total) mayDeleteMeta() bool {
	return slices.ContainsFunc(t.nodes, func(n *node) bool {
		r := n.runs[len(n.runs)-1]
		standalone := r.seen[serverlog.StoreDirectory] && r.seen[serverlog.Ready] && !r.clustered()
		affectedVersion := n.version == "" || n.versionBefore(12, 9) || n.version == "2.14.0"
		return !standalone && affectedVersion
	})
}

// refineFull confirms the volume-full finding, or discards it if another fault disabled JetStream.
func refineFull(in *incident, t *total, f *diagnosis.Finding) bool {
	mayBeOld := slices.ContainsFunc(t.nodes, func(n *node) bool { return n.version == "" || n.versionBefore(9, 16) })
	noSpace := t.count > in.count(disabled) || strings.Contains(t.example, "out of File")
	if !noSpace && !unlessExplained(in, t, f) {
		return false
	} else if noSpace || !mayBeOld {
		f.Confirm()
	} else {
		f.Evidence = []string{"Up to 2.9.15, nats-server logs this for any Raft write error."}
	}
	if in.count(disabled) > 0 {
		f.Evidence = append(f.Evidence, "JetStream disabled itself, and stays off until the server restarts.")
	}
	if t.mayDeleteMeta() && !strings.HasPrefix(t.example, "Can't start") {
		f.Urgent = diagnosis.LostMetaWarning
	}
	return true
}

// refineMissing adjusts the files-missing finding for a temporary store, or when only one Raft group is
// affected.
func refineMissing(in *incident, t *total, f *diagnosis.Finding) bool {
	oneGroup := t.count == in.count(raftFileMissing) && len(t.subjects) == 1
	switch {
	case slices.ContainsFunc(t.nodes, func(n *node) bool { return n.temporary }):
		f.Kind = diagnosis.NotPersistent
		f.Summary = "Files have disappeared from the temporary store of {node}"
		f.Evidence = []string{"The store is in a temporary directory, which the operating system cleans up periodically."}
	case oneGroup && in.count(replicaReset) > 0:
		f.Severity = diagnosis.Inconclusive
		f.Storage = diagnosis.Unknown
		f.Kind = ""
		f.Summary = "A Raft group's files vanished on {node}"
		f.Evidence = []string{"Only one group is affected, and the server itself had just reset it."}
	case oneGroup:
		f.Storage = diagnosis.Likely
		f.Evidence = []string{"Only one Raft group is affected. The server also logs this for a stream or consumer that was just deleted."}
	}
	return addLostMetaWarning(t, f)
}

// refineWriteFailure attributes a failed write to the file system if the line has a matching errno, and
// discards it if a more specific fault was logged.
func refineWriteFailure(in *incident, t *total, f *diagnosis.Finding) bool {
	if containsAny(t.example, "invalid argument", "not supported", "not implemented", "bad file descriptor", "short write", "timed out", "ncorrect", "temporarily unavailable", "resource busy", "interrupted system") {
		f.Storage = diagnosis.Likely
		f.Kind = diagnosis.IOError
		f.Summary = "The file system of {node} probably rejects writes"
		f.Steps = nil
	}
	return unlessExplained(in, t, f)
}

func containsAny(text string, substrings ...string) bool {
	return slices.ContainsFunc(substrings, func(s string) bool { return strings.Contains(text, s) })
}
