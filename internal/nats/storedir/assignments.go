package storedir

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"path"

	jsonv1 "github.com/go-json-experiment/json/v1"
	"github.com/klauspost/compress/s2"

	"storebench/internal/safejson"
)

// assignments holds the stream configurations and Raft groups listed in the meta snapshot, which is
// readable even in an encrypted store.
type assignments struct {
	configs map[Asset]*Config
	assets  map[string]Asset // by Raft group
}

func newAssignments() assignments { return assignments{map[Asset]*Config{}, map[string]Asset{}} }

// Limits on the memory for a meta snapshot. Real ones compress by a factor of about 20.
const (
	maxAssignmentsSize  = 256 << 20
	maxCompressionRatio = 200
)

// streamAssignment is a subset of writeableStreamAssignment in jetstream_cluster.go.
type streamAssignment struct {
	Client struct {
		Account string `json:"acc"`
		Service string `json:"svc"`
	} `json:"client"`
	Config    json.RawMessage `json:"stream"`
	Group     namedObject     `json:"group"`
	Consumers []struct {
		Name  string      `json:"name"`
		Group namedObject `json:"group"`
	}
}

// namedObject decodes only the name field of a JSON object.
type namedObject struct {
	Name string `json:"name"`
}

// load adds the assignments of a meta snapshot file, whose data is an S2 block of a JSON array.
// It ignores what it cannot decode.
func (a assignments) load(snapshot []byte) {
	if len(snapshot) < minSnapshotSize {
		return
	}
	peersSize := uint64(binary.LittleEndian.Uint32(snapshot[16:]))
	body := snapshot[snapshotHeaderSize : len(snapshot)-checksumSize]
	if peersSize > uint64(len(body)) {
		return
	}
	body = body[peersSize:]
	if n, err := s2.DecodedLen(body); err != nil || n > min(maxAssignmentsSize, maxCompressionRatio*len(body)) {
		return
	}
	data, err := s2.Decode(nil, body)
	if err != nil {
		return
	}
	var streams []streamAssignment
	_ = safejson.Unmarshal(data, &streams, jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false)) // keeps a partial result
	for _, s := range streams {
		var stream namedObject
		config, err := parseConfig(s.Config)
		if err != nil || json.Unmarshal(s.Config, &stream) != nil {
			continue
		}
		asset := Asset{Account: cmp.Or(s.Client.Service, s.Client.Account), Stream: stream.Name}
		a.configs[asset], a.assets[s.Group.Name] = config, asset
		for _, c := range s.Consumers {
			a.assets[c.Group.Name] = Asset{asset.Account, asset.Stream, c.Name}
		}
	}
}

// matchGroups links streams and Raft groups, completes them from the meta snapshot, and reports
// either one without the other. Only assets in the meta snapshot are reported, because others may
// be new, and only if they still exist, because a running server may have deleted them meanwhile.
func (r *reader) matchGroups(top directory) {
	store, complete := r.store, r.store.Complete()
	groupOf := map[Asset]string{}
	for i := range store.Groups {
		g := &store.Groups[i]
		assigned, isAssigned := r.assignments.assets[g.Name]
		if g.Asset = cmp.Or(g.Asset, assigned); g.Asset.Stream == "" || g.Asset.Consumer != "" {
			continue
		}
		groupOf[g.Asset] = g.Name
		onDisk := g.Log.Blocks > 0 // false for a memory stream
		expected := complete && isAssigned && onDisk
		if expected && top.missing(g.Asset.streamPath()) && !top.missing(path.Join(g.Account, "_js_", g.Name, "meta.inf")) {
			store.Damaged.add(g.Asset.streamPath(), "missing, although its Raft group exists")
		}
	}
	for i := range store.Streams {
		s := &store.Streams[i]
		s.Group = groupOf[s.Asset()]
		assigned, dir := r.assignments.configs[s.Asset()], s.Asset().streamPath()
		mayBeReplicated := s.Cipher != Plain && len(store.Groups) > 0
		replicated := s.Config != nil && s.Config.Replicas > 1 || mayBeReplicated
		assignedReplicas := assigned != nil && assigned.Replicas > 1
		hasNoGroup := s.Group == "" && s.Cipher == Plain
		switch {
		case !complete || !replicated:
		case r.standalone:
			store.LostMeta.add(dir, "belongs to a cluster, but the store has no _meta_ directory")
		case hasNoGroup && assignedReplicas && !top.missing(dir+"/meta.inf"):
			store.Damaged.add(dir, "replicated, but its Raft group is missing")
		}
		if s.Config == nil && s.Cipher != Plain {
			s.Config = assigned
		}
	}
}
