package servers

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"storebench/internal/nats/monitor"
)

// Redact replaces the names of accounts, streams and consumers in samples with consistent
// placeholders, and removes error texts that may contain them. It modifies the snapshots in place.
func Redact(samples []Sample) {
	r := redactor{}
	for _, s := range samples {
		r.snapshot(s.Before)
		r.snapshot(s.After)
	}
}

// redactor maps a kind and a name to its placeholder.
type redactor map[[2]string]string

func (r redactor) name(kind, name string) string {
	key := [2]string{kind, name}
	if name != "" && r[key] == "" {
		r[key] = fmt.Sprintf("%s-%d", kind, len(r)+1)
	}
	return r[key]
}

func (r redactor) snapshot(s *monitor.Snapshot) {
	if s == nil {
		return
	}
	if s.Jsz != nil {
		for i := range s.Jsz.Accounts {
			a := &s.Jsz.Accounts[i]
			a.Name, a.ID = r.name("account", a.Name), r.name("account", a.ID)
			for j, stream := range a.Streams {
				a.Streams[j].Name = r.name("stream", stream.Name)
				for k, c := range stream.Consumers {
					stream.Consumers[k].Name = r.name("consumer", c.Name)
				}
			}
		}
	}
	for i := range s.Timings {
		t := &s.Timings[i]
		t.Endpoint, t.BlockedBy = r.endpoint(t.Endpoint), r.endpoint(t.BlockedBy)
		if t.Error != "" {
			t.Error = "error"
		}
	}
	if h := s.Health; h != nil {
		h.Error = r.healthError(h.Error)
		for i, e := range h.Errors {
			h.Errors[i].Error = r.healthError(e.Error)
		}
	}
	for name, g := range s.Groups {
		if g.WriteError != nil { // may contain a path
			g.WriteError = "error"
			s.Groups[name] = g
		}
	}
	queues := map[string]monitor.Queue{} // only those that the rules use
	for _, name := range slices.Sorted(maps.Keys(s.Queues)) {
		if m := streamQueue.FindStringSubmatch(name); m != nil {
			queues[fmt.Sprintf("[ACC:%s] stream '%s' %s", r.name("account", m[1]), r.name("stream", m[2]), m[3])] = s.Queues[name]
		}
	}
	s.Queues = queues
}

// endpoint redacts "raftz ACCOUNT".
func (r redactor) endpoint(endpoint string) string {
	if name, account, ok := strings.Cut(endpoint, " "); ok {
		return name + " " + r.name("account", account)
	}
	return endpoint
}

var (
	// quotedNames matches 'ACCOUNT > STREAM > CONSUMER' or "ACCOUNT".
	quotedNames = regexp.MustCompile(`'.*'|".*"`)
	// errorDetail matches an underlying error or a path, and captures an errno that determines the diagnosis.
	errorDetail = regexp.MustCompile(`(error: | /)(?:.*(no space left on device|disk quota exceeded|permission denied|operation not permitted|input/output error|read-only file system))?.*`)
)

// healthError redacts the names and paths in an error of /healthz.
func (r redactor) healthError(text string) string {
	return quotedNames.ReplaceAllStringFunc(errorDetail.ReplaceAllString(text, "$1$2"), func(quoted string) string {
		parts := strings.SplitN(quoted[1:len(quoted)-1], " > ", 3)
		for i, kind := range []string{"account", "stream", "consumer"}[:len(parts)] {
			parts[i] = r.name(kind, parts[i])
		}
		return "'" + strings.Join(parts, " > ") + "'"
	})
}
