package logs

import (
	"regexp"
	"slices"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
	"storebench/results"
)

// refusal is a finding that a line says by itself: what the system, or the store,
// refused.
type refusal struct {
	about *finding.About
	signs []sign
}

// refusals in the order in which they matter: what comes first explains the others.
var refusals = []refusal{
	{finding.IOError, []sign{ioError}},
	{finding.ReadOnly, []sign{readOnly}},
	{finding.StaleHandle, []sign{staleHandle}},
	{finding.OutOfSpace, []sign{noSpace, overQuota, serverlog.OutOfResources}},
	{finding.LimitReached, []sign{serverlog.LimitReached}},
	{finding.StoreRemoved, []sign{gone, serverlog.FileMissing}},
	{finding.EncryptionKey, []sign{serverlog.KeyMissing}},
	{finding.Permission, []sign{denied, serverlog.PermissionDenied}},
	{finding.Descriptors, []sign{tooManyOpen, serverlog.AcceptFailed}},
	{finding.RecordTooLong, []sign{recordTooLong}},
	{finding.Corruption, []sign{serverlog.DataDamaged, serverlog.RaftLogBroken, serverlog.StateDamaged}},
	{finding.ServerDefect, []sign{ownMistake}},
	{finding.AccountLimit, []sign{serverlog.AccountLimit}},
}

var (
	// writeFailed is of writes whose error none of the refusals knows.
	writeFailed = refusal{finding.WriteFailed, writes[failed:]}
	// deletion is of streams that a server has on its disk and the cluster does not know.
	deletion = refusal{finding.StreamDeleted, []sign{serverlog.Orphaned}}
	// ingest is of a stream that takes more than it can store.
	ingest = refusal{finding.Ingest, []sign{serverlog.IngestDropped}}
)

// find is the refusal as the lines say it; nil where none does.
func (r refusal) find(in *incident) *finding.Finding {
	f := certain(in.told(r.about, r.signs...))
	if f == nil || r.about == finding.StoreRemoved && in.removedGroup() ||
		r.about == finding.Corruption && in.count(recordTooLong) > 0 && in.count(r.signs...) == in.count(notReadBack) {
		return nil
	}
	if r.about.Restart != "" {
		f.Now = append(f.Now, r.about.Restart)
	}
	file := filePattern.FindString(in.sum(r.signs...).example)
	f.AddFor(file != "", "file: %s", strings.TrimRight(file, ":,;"))
	r.explain(in, f)
	return f
}

var filePattern = regexp.MustCompile(`/\S*jetstream/\S+`)

// explain adds what the nodes' own start lines tell.
func (r refusal) explain(in *incident, f *finding.Finding) {
	t := in.sum(r.signs...)
	if r.about == finding.Corruption && len(t.subjects) == 1 {
		f.What = "files of " + in.all(t.subjects) + " are damaged"
	}
	switch r.about {
	case finding.WriteFailed, finding.Permission, finding.Corruption, finding.EncryptionKey, finding.AccountLimit, finding.ServerDefect:
		f.What += ": " + t.example
		if r.about == finding.ServerDefect { // where JetStream is shown not to work for it, the whole answer fails
			f.Storage = in.count(serverlog.NoQuorum) > 0 || strings.HasPrefix(t.example, "Healthcheck")
		}
	case finding.LimitReached:
		f.What += page.If(in.count(serverlog.BackupFailed) > 0, ", unless it was only a restore that does not fit")
	case finding.StoreRemoved:
		if len(t.subjects) == 1 && ofGroup.MatchString(t.subjects[0]) && t.subjects[0][0] == 'C' && in.count(serverlog.WriteError, serverlog.NoQuorum) == 0 { // as a deleted consumer leaves it
			f.Status = results.Warn
		}
	case finding.StreamDeleted:
		f.What += ": " + page.Names(t.subjects)
		f.Against = []string{"a stream that was deleted on purpose while this server was away looks the same"}
	}
	for _, v := range in.servers {
		if !slices.Contains(f.Nodes, v.key) {
			continue
		}
		switch r.about {
		case finding.OutOfSpace:
			f.What = "the volume is full" + page.If(in.count(serverlog.OutOfResources, serverlog.TurnedOff) > 0, ", and JetStream is off there until a restart")
			f.AddFor(v.maxStorage > 0, "%s may store %s (Max Storage): compare with df", v.key, page.Size(v.maxStorage))
		case finding.StoreRemoved:
			v.cleaned(f)
		case finding.EncryptionKey:
			f.AddFor(v.storeDir != "" && !v.encrypted, "%s started without a cipher: its start lines have no Encryption", v.key)
		case finding.Corruption:
			if !v.has(serverlog.DataDamaged) && !v.has(serverlog.RaftLogBroken) {
				f.Status, f.What = results.Warn, "state files were damaged and are rebuilt from the blocks"
				f.Now = []string{"let the start finish; has the stream its messages and its last sequence then? `nats stream info STREAM`"}
			} else if !v.has(serverlog.DataDamaged) {
				f.Certainty = finding.Likely
				f.What = "a Raft log is damaged, and is cut or copied again"
				f.Against = []string{"a follower that is far behind also resets its log"}
				if in.oldTurnedOff() {
					f.What = "a Raft log is damaged, and an old nats-server has turned JetStream off for it: the volume need not be full"
					f.Now = append([]string{"copy the store and purge nothing; then restart that server, as JetStream stays off until then"}, f.Now...)
					f.After = append([]string{"upgrade: since nats-server 2.9.16 only a full volume turns JetStream off"}, f.After...)
				}
			}
		}
	}
}
