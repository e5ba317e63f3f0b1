// Package defect knows what is wrong with versions of nats-server, and recognises it by what a log shows, by
// the state of a store and by settings. The table is defects.yaml; a defect that loses data comes first there,
// and in all that this package returns.
package defect

import (
	"bytes"
	_ "embed"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"storebench/internal/nats/serverlog"
)

// Defect is one of nats-server.
type Defect struct {
	Name     string   `yaml:"name"`  // in kebab-case; stable
	Loses    string   `yaml:"loses"` // "the stream", "consumers"; empty where no data is lost
	Stops    bool     `yaml:"stops"` // JetStream does not run at all
	What     string   `yaml:"what"`
	Affected Versions `yaml:"affected"`
	// Mended has the first release of each line that is repaired, "2.14.10, 2.15.3"; empty while there is none.
	Mended string `yaml:"mended"`
	Lines  []Line `yaml:"lines"` // that a log has of it; one is enough
	Ahead  []Fact `yaml:"ahead"` // that show it to come; one is enough
	Facts  []Fact `yaml:"facts"` // that must hold besides, all of them
	Ask    string `yaml:"ask"`   // a question that neither a log nor facts can answer
	When   string `yaml:"when"`  // what sets it off: start, stop, upgrade, kill, change, request, run
	Before string `yaml:"before"`
	Now    string `yaml:"now"`
	// Sources are paths below nats-server's repository, "pull/7678", or URLs.
	Sources []string `yaml:"sources"`
	Known   string   `yaml:"known"` // seen, read or told; see defects.yaml
}

// Line is what a log shows of a defect.
type Line struct {
	Kind serverlog.Kind `yaml:"kind"`
	Text string         `yaml:"text"` // is in it
	// Ahead says that the line announces the defect, and nothing has happened yet.
	Ahead bool `yaml:"ahead"`
	// Ask is a question for this line alone, where it has other causes too.
	Ask string `yaml:"ask"`
}

func (l Line) fits(e serverlog.Event) bool {
	return e.Kind == l.Kind && strings.Contains(e.Text, l.Text)
}

// Fact is the name of something that is true of a server, its settings or its store, or not: "encrypted".
type Fact string

//go:embed defects.yaml
var source []byte

type table struct {
	Questions map[Fact]string `yaml:"questions"`
	Defects   []Defect        `yaml:"defects"`
}

// known is the table; a test reads it for mistakes.
var known = sync.OnceValue(func() table {
	t, _ := read(source)
	return t
})

func read(text []byte) (t table, err error) {
	in := yaml.NewDecoder(bytes.NewReader(text))
	in.KnownFields(true)
	err = in.Decode(&t)
	return t, err
}

// All are the defects that are known.
func All() []Defect { return known().Defects }

// URLs are where a defect is described or mended.
func (d Defect) URLs() []string {
	var list []string
	for _, s := range d.Sources {
		if !strings.HasPrefix(s, "https://") {
			s = "https://github.com/nats-io/nats-server/" + s
		}
		list = append(list, s)
	}
	return list
}
