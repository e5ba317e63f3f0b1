package store

import (
	"fmt"
	"regexp"
	"strings"

	"storebench/internal/nats/storedir"
)

// serverFile matches the names that nats-server itself chooses.
var serverFile = regexp.MustCompile(`^(streams|msgs|obs|snapshots|_js_|_meta_|__(new_)?msgs__|__snapshots__|` +
	`(\d+\.(blk|key)|meta\.(inf|sum|key)|(index|thw|sched|sources)\.db|o\.dat|(tav|peers)\.idx|snap\.\d+\.\d+)(\.tmp|\.new)?)$`)

// Redact replaces the names of accounts, streams, consumers, Raft groups and unknown files in f
// with numbered placeholders such as "stream-2". The path of the store itself is kept.
func Redact(f *Facts) {
	r := redactor{}
	for i := range f.Store.Streams {
		s := &f.Store.Streams[i]
		s.Account, s.Name, s.Group = r.name("account", s.Account), r.name("stream", s.Name), r.name("group", s.Group)
		for j := range s.Consumers {
			s.Consumers[j].Name = r.name("consumer", s.Consumers[j].Name)
		}
	}
	for i := range f.Store.Groups {
		g := &f.Store.Groups[i]
		g.Account, g.Name = r.name("account", g.Account), r.name("group", g.Name)
		g.Asset = storedir.Asset{Account: r.name("account", g.Asset.Account), Stream: r.name("stream", g.Asset.Stream), Consumer: r.name("consumer", g.Asset.Consumer)}
	}
	for _, l := range f.Store.Lists() {
		for i := range l.Items {
			l.Items[i].Path = r.path(l.Items[i].Path)
		}
	}
}

// redactor maps a kind and a name to their placeholder.
type redactor map[[2]string]string

func (r redactor) name(kind, name string) string {
	metaGroup := kind == "group" && name == storedir.MetaGroup
	namedByServer := kind == "file" && serverFile.MatchString(name)
	if name == "" || metaGroup || namedByServer {
		return name
	}
	key := [2]string{kind, name}
	if r[key] == "" {
		r[key] = fmt.Sprintf("%s-%d", kind, len(r)+1)
	}
	return r[key]
}

func (r redactor) path(path string) string {
	kindBelow := map[string]string{"streams": "stream", "obs": "consumer", "_js_": "group"}
	parts, kind := strings.Split(path, "/"), "account"
	for i, part := range parts {
		parts[i] = r.name(kind, part)
		if kind = kindBelow[parts[i]]; kind == "" {
			kind = "file"
		}
	}
	return strings.Join(parts, "/")
}
