package checkup

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"storebench/internal/doctor/store"
	"storebench/internal/nats/monitor"
	"storebench/internal/page"
	"storebench/internal/safejson"
)

// The files of a bundle: what was seen, and what it told whoever made it.
const (
	seenFile      = "seen.json"
	diagnosisFile = "diagnosis.txt"
)

// counted is how many bytes were written to it.
type counted int64

func (c *counted) Write(data []byte) (int, error) {
	*c += counted(len(data))
	return len(data), nil
}

// WriteBundle writes all that a checkup was made from, as a tar archive; redacted, with
// numbers in the place of the names of accounts, streams and consumers.
func WriteBundle(w io.Writer, c *Checkup, redacted bool) error {
	seen := c.Seen
	if redacted {
		var err error
		if seen, err = redact(seen); err != nil {
			return err
		}
		c = Check(seen)
	}
	var told bytes.Buffer
	if err := c.Page().Text(&told); err != nil {
		return err
	}
	out := tar.NewWriter(w)
	for _, file := range []struct {
		name  string
		write func(io.Writer) error
	}{
		{diagnosisFile, func(w io.Writer) error { _, err := w.Write(told.Bytes()); return err }},
		{seenFile, func(w io.Writer) error { return page.JSON(w, seen) }},
	} {
		var size counted // which an archive has before the file
		if err := file.write(&size); err != nil {
			return err
		}
		if err := out.WriteHeader(&tar.Header{Name: file.name, Mode: 0o600, Size: int64(size), ModTime: seen.At}); err != nil {
			return err
		}
		if err := file.write(out); err != nil {
			return err
		}
	}
	return out.Close()
}

// maxSeen bounds what was seen, in bytes: 50 servers with 10,000 streams each have some 430 MB.
const maxSeen = 512 << 20

// ReadBundle reads what WriteBundle wrote.
func ReadBundle(r io.Reader) (*Seen, error) {
	in := tar.NewReader(io.LimitReader(r, 2*maxSeen))
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("there is no %s in it", seenFile)
		}
		if err != nil {
			return nil, err
		}
		if header.Name != seenFile {
			continue
		}
		seen := &Seen{}
		if err := safejson.Decode(in, maxSeen, seen); err != nil {
			return nil, err
		}
		return seen, seen.whole()
	}
}

// maxServers is how many servers a bundle may tell of; each is compared with each.
const maxServers = 500

// whole says what a bundle that somebody changed lacks, or has too much of.
func (s *Seen) whole() error {
	if len(s.Servers) > maxServers {
		return fmt.Errorf("it tells of %d servers, where at most %d are read", len(s.Servers), maxServers)
	}
	for _, w := range s.Servers {
		if w.Before == nil || w.After == nil {
			return errors.New("a server in it was looked at once")
		}
	}
	if s.Store != nil && s.Store.Store == nil {
		return errors.New("the store in it is missing")
	}
	found := s.Settings
	if s.Logs != nil {
		found = slices.Concat(found, s.Logs.Findings, s.Logs.NotStorage)
	}
	if s.Store != nil {
		found = slices.Concat(found, s.Store.Findings)
	}
	if s.Facts != nil {
		found = slices.Concat(found, s.Facts.Findings)
	}
	if slices.Contains(found, nil) {
		return errors.New("a finding in it is missing")
	}
	return nil
}

// redact puts numbers in the place of the names of accounts, streams and consumers, the
// same one everywhere. Logs and the store tell in sentences, which hold such names in more
// ways than can be found: only what they conclude is kept.
func redact(seen *Seen) (*Seen, error) {
	data, err := json.Marshal(seen) // a copy of its own
	if err != nil {
		return nil, err
	}
	hidden := &Seen{}
	if err := json.Unmarshal(inStore.ReplaceAll(data, []byte("/jetstream/…$1")), hidden); err != nil {
		return nil, err
	}
	r := redactor{}
	for _, s := range hidden.Servers {
		r.look(s.Before)
		r.look(s.After)
	}
	if l := hidden.Logs; l != nil {
		l.Kinds, l.Notes, l.Others = nil, nil, nil
		for _, f := range slices.Concat(l.Findings, l.NotStorage) {
			f.What, f.Told, f.Line, f.Before, f.For, f.Against, f.Order, f.Where = f.Name, "", "", "", nil, nil, nil, nil
		}
	}
	if i := hidden.Store; i != nil {
		i.Costs = nil
		for n := range i.Findings {
			i.Findings[n].Where = nil
		}
		r.store(i)
	}
	return hidden, nil
}

// inStore finds in JSON the paths of what lies in a store, where directories are named after
// accounts and streams: errors name them. All up to a colon and a blank, or to the end of the text,
// counts as the path.
var inStore = regexp.MustCompile(`/jetstream/(?:[^"\\]|\\.)*?(: |")`)

// redactor knows the number of each name.
type redactor map[string]string

func (r redactor) hide(kind, name string) string {
	if name == "" {
		return ""
	}
	if r[kind+name] == "" {
		r[kind+name] = fmt.Sprintf("%s-%d", kind, len(r)+1)
	}
	return r[kind+name]
}

func (r redactor) look(l *monitor.Look) {
	if l.Varz != nil {
		l.Varz.System = r.hide("account", l.Varz.System)
	}
	unloaded := map[string]uint64{}
	for _, name := range slices.Sorted(maps.Keys(l.Unloaded)) {
		account, stream, _ := strings.Cut(name, " > ")
		unloaded[r.hide("account", account)+" > "+r.hide("stream", stream)] = l.Unloaded[name]
	}
	l.Unloaded = unloaded
	if l.Jsz != nil {
		for i := range l.Jsz.Accounts {
			a := &l.Jsz.Accounts[i]
			a.Name, a.ID = r.hide("account", a.Name), r.hide("account", a.ID)
			for j := range a.Streams {
				s := &a.Streams[j]
				s.Name = r.hide("stream", s.Name)
				if s.Mirror != nil {
					s.Mirror.Name = r.hide("stream", s.Mirror.Name)
				}
				for k := range s.Sources {
					s.Sources[k].Name = r.hide("stream", s.Sources[k].Name)
				}
				for k := range s.Consumers {
					s.Consumers[k].Name = r.hide("consumer", s.Consumers[k].Name)
				}
			}
		}
	}
	for i := range l.Timings {
		t := &l.Timings[i]
		t.Endpoint, t.Behind = r.endpoint(t.Endpoint), r.endpoint(t.Behind)
		t.Error = page.If(t.Error != "", "error")
	}
	if h := l.Health; h != nil {
		h.Error = r.reason(h.Error)
		for i := range h.Errors {
			e := &h.Errors[i]
			e.Account, e.Stream, e.Consumer, e.Error = r.hide("account", e.Account), r.hide("stream", e.Stream), r.hide("consumer", e.Consumer), r.reason(e.Error)
		}
	}
	queues := map[string]monitor.Queue{}
	for _, name := range slices.Sorted(maps.Keys(l.Queues)) {
		queues[r.queue(name)] = l.Queues[name]
	}
	l.Queues = queues
}

// endpoint hides the account in "raftz ACCOUNT".
func (r redactor) endpoint(name string) string {
	if of, account, found := strings.Cut(name, " "); found {
		return of + " " + r.hide("account", account)
	}
	return name
}

// Parts of a reason of /healthz: names, as 'ACCOUNT > STREAM > CONSUMER' or "ACCOUNT", and an error that
// may hold others, as a path does.
var (
	reasonNames = regexp.MustCompile(`'.*'|".*"`)
	reasonError = regexp.MustCompile(`error: .*`)
)

// reason hides the names in one of /healthz.
func (r redactor) reason(text string) string {
	return reasonNames.ReplaceAllStringFunc(reasonError.ReplaceAllString(text, "error"), func(quoted string) string {
		parts := strings.SplitN(quoted[1:len(quoted)-1], " > ", 3)
		for i, kind := range []string{"account", "stream", "consumer"}[:len(parts)] {
			parts[i] = r.hide(kind, parts[i])
		}
		return "'" + strings.Join(parts, " > ") + "'"
	})
}

// queue hides the names in "[ACC:ACCOUNT] stream 'STREAM' messages".
func (r redactor) queue(name string) string {
	account, rest, found := strings.Cut(strings.TrimPrefix(name, "[ACC:"), "] ")
	if !found {
		return name
	}
	before, quoted, _ := strings.Cut(rest, "'")
	inner, kind, _ := strings.Cut(quoted, "' ")
	if strings.HasPrefix(before, "stream") {
		inner = r.hide("stream", inner)
	} else if !strings.HasPrefix(before, "RAFT") {
		inner = r.hide("consumer", inner)
	}
	return fmt.Sprintf("[ACC:%s] %s'%s' %s", r.hide("account", account), before, inner, kind)
}

func (r redactor) store(i *store.Inspection) {
	s := i.Store
	for n := range s.Streams {
		one := &s.Streams[n]
		one.Account, one.Name = r.hide("account", one.Account), r.hide("stream", one.Name)
		for k := range one.Consumers {
			one.Consumers[k].Name = r.hide("consumer", one.Consumers[k].Name)
		}
	}
	for n := range s.Groups {
		s.Groups[n].Account, s.Groups[n].Asset = r.hide("account", s.Groups[n].Account), ""
	}
	for n := range i.Files {
		i.Files[n].Name = r.hide("file", i.Files[n].Name)
	}
	s.Leftovers.Items, s.Mounts.Items, s.Unread.Items, s.Foreign.Items = nil, nil, nil, nil
	if s.Deep != nil {
		s.Deep.Damages = nil
	}
}
