package results

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/measure"
	"storebench/internal/volume"
	"storebench/profiles"
)

// Shared is the run as it can be handed to anybody: nothing in it says whose machine it was made
// on, and it gets the same verdict. Texts are kept only where the table shared names their field;
// numbers are kept; times count from the midnight before the run. Of the run's labels those stay
// that are named here. What is shared already stays as it is.
func (run *Run) Shared(labels ...string) *Run {
	s := &sharing{since: run.Started.Sub(run.Started.UTC().Truncate(24 * time.Hour))}
	shared := s.copyOf(run).(*Run)
	shared.StartAt = time.Time{}
	shared.ID = shared.fingerprint()
	shared.Labels = maps.Clone(run.Labels)
	maps.DeleteFunc(shared.Labels, func(name, _ string) bool { return !slices.Contains(labels, name) })
	if len(shared.Labels) == 0 {
		shared.Labels = nil
	}
	return shared
}

// fingerprint names a run by its date, its seed and how long it took, to the nanosecond.
func (run *Run) fingerprint() string {
	sum := sha256.Sum256(fmt.Append(nil, run.Seed, run.Ended.Sub(run.Started).Nanoseconds()))
	return fmt.Sprintf("%s-%x", run.Started.Format("20060102"), sum[:4])
}

// shared says what becomes of texts, by the type and the field that holds them. A text of any
// other field is left out, and so is one that a later version adds. A text whose type has a name
// is one of its constants.
var shared = map[string]func(*sharing, string) string{
	"Tool.Name": harmless, "Tool.Version": harmless, "Tool.NATSServer": harmless, "Tool.Go": harmless,
	"Host.OS": harmless, "Host.Arch": harmless, "Host.Kernel": release,
	"IOLimit.Name": (*sharing).device,

	"Facts.Path": (*sharing).path, "Facts.FileSystem": harmless, "Facts.MountOptions": harmless,
	"Device.Name": (*sharing).device, "Device.Disk": (*sharing).device,
	"Device.Kind": harmless, "Device.Model": harmless, "Device.WriteCache": harmless, "Device.Scheduler": harmless, "Device.Syncing": harmless,
	"Layer.Via": (*sharing).words, "Layer.FileSystem": harmless, "Layer.Device": (*sharing).device,
	"Persistence.How": (*sharing).words,

	"Profile.Name": harmless, "Profile.Hash": harmless,
	"Workload.Sync": harmless, "Workload.Cipher": harmless, "Workload.Compression": harmless,
	"Limit.Probe": harmless, "Limit.Metric": harmless, "Limit.Labels": harmless, "Stat.Name": harmless,
	"Figure.Asked": harmless,

	"Step.Name": harmless, "Step.Probe": harmless, "Step.Set": harmless,
	"Step.Variant": harmless, "Step.Labels": harmless, "Step.Parameters": harmless,
	"Step.Topic": harmless, "Step.Asked": harmless, "Step.Note": harmless,
	"Measurement.Metric": harmless, "Measurement.Until": harmless, "Measurement.Of": harmless,
	"Measurement.What": harmless, "Measurement.Change": harmless, "Measurement.Labels": harmless,
	"Cache.Unknown": (*sharing).words, "Withheld.Seen": harmless,

	"Run.Skipped": harmless, "Run.Needless": harmless, "Run.Wanted": harmless, "Slots.Source": slotsSource, "Raft.Server": harmless,
	"BenchOp.Probe": harmless, "BenchOp.Metric": harmless, "BenchOp.ThroughputMetric": harmless,
	"Axis.Parameter": harmless, "Axis.Values": harmless, "Wanted.Parameter": harmless, "Wanted.Value": harmless,
	"Dimension.Name": harmless, "Dimension.Title": harmless, "Dimension.Parameter": harmless, "Dimension.Setting": harmless, "Dimension.With": harmless,
	"Point.Of": harmless, "Point.Step": harmless, "Point.Refused": (*sharing).words,
	"Incident.Step": harmless, "Incident.Detail": (*sharing).detail, "Incident.Target": (*sharing).path,
}

// notShared stands for a text that may say whose machine it was, where one has to stand.
const notShared = "(not shared)"

// telling matches what may say whose a run is: a path, an address, a host's name. A slash may
// stand before an s: messages/s.
var telling = regexp.MustCompile(`(^|\W)/|/([^s]|s\w|$)|[\\@]|::|\d+\.\d+\.\d+\.\d+|[a-zA-Z][\w-]*\.[a-zA-Z]`)

// harmless keeps a text that storebench itself makes, of words and numbers. It is looked at all the
// same: a document may hold anything.
func harmless(_ *sharing, text string) string {
	if telling.MatchString(strings.ReplaceAll(text, "fuse.", "fuse ")) { // as fuse.sshfs, a file system
		return ""
	}
	return text
}

var releaseNumber = regexp.MustCompile(`^\d+(\.\d+){0,2}`)

// release is the number of a kernel's release. Who builds a kernel names the rest.
func release(_ *sharing, text string) string { return releaseNumber.FindString(text) }

// slotsSource leaves the name of a nats.conf out.
func slotsSource(_ *sharing, text string) string {
	if before, _, file := strings.Cut(text, "max_concurrent_io of "); file {
		return before + "max_concurrent_io of a nats.conf"
	}
	return harmless(nil, text)
}

// vendors are the kinds of disks whose model their vendor names, or a cloud. That of a disk behind a
// network may be a name that somebody gave it.
var vendors = []string{"NVMe", "SATA disk", "SAS disk", "USB disk", "SCSI disk", "virtio SCSI disk", "Hyper-V disk"}

// ownWords are the kinds of incidents that storebench itself describes. Others quote errors, of which
// only these are told.
var (
	ownWords    = []IncidentKind{OutOfTime, Cut, Interrupted}
	knownErrors = regexp.MustCompile(`input/output error|read-only file system|no space left on device|no answer within [\dms.]+|stood still for about [\d.]+ s|[\d.]+ s to create the first file`)
)

// detail keeps of an error what it was, without the file or the host that had it.
func (s *sharing) detail(text string) string {
	return cmp.Or(knownErrors.FindString(text), s.words(text))
}

// settle does what takes more than one field of a copy.
func (s *sharing) settle(copied any) {
	switch x := copied.(type) {
	case *volume.Device:
		if !slices.Contains(vendors, x.Kind) {
			x.Model = ""
		}
	case *measure.Context:
		x.Log = nil
	case *Incident:
		if !slices.Contains(ownWords, x.Kind) {
			x.Detail = cmp.Or(knownErrors.FindString(x.Detail), notShared)
		}
	case *profiles.Limit: // whoever wrote the profile may have named anything in it
		*x = x.InPublicWords()
	case *profiles.Figure:
		*x = x.InPublicWords()
	}
}
