package doctor

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/servers"
	"storebench/internal/doctor/store"
	"storebench/internal/input"
	"storebench/internal/page"
	"storebench/internal/safejson"
)

// Limits of a bundle, which may come from anyone.
const (
	maxEvidenceSize  = 512 << 20 // bytes; 50 servers with 10,000 streams each take about 430 MB
	maxBundleServers = 500       // the analysis compares every pair
)

// WriteBundle writes a tar archive with the verbose report and the evidence. With redact,
// numbers replace the names of accounts, streams and consumers.
func (e *Evidence) WriteBundle(w io.Writer, redact bool) (err error) {
	if redact {
		if e, err = e.redacted(); err != nil {
			return err
		}
	}
	archive := tar.NewWriter(w)
	for _, file := range []struct {
		name  string
		write func(io.Writer) error
	}{
		{"report.txt", e.Diagnose().Page(true).Text},
		{"evidence.json", func(w io.Writer) error { return page.JSON(w, e) }},
	} {
		var size byteCounter // encoding twice avoids buffering hundreds of megabytes
		if err := file.write(&size); err != nil {
			return err
		}
		if err := archive.WriteHeader(&tar.Header{Name: file.name, Mode: 0o600, Size: int64(size), ModTime: e.At}); err != nil {
			return err
		}
		if err := file.write(archive); err != nil {
			return err
		}
	}
	return archive.Close()
}

// byteCounter is an io.Writer that only counts bytes.
type byteCounter int64

func (c *byteCounter) Write(data []byte) (int, error) {
	*c += byteCounter(len(data))
	return len(data), nil
}

func openBundle(ctx context.Context, name string) (*Evidence, error) {
	file, err := input.Open(ctx, name, "bundle")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	e, err := readBundle(file)
	if err != nil {
		return nil, cmderr.Usagef("%s is not a bundle written by storebench doctor --out: %w", name, err)
	}
	return e, nil
}

// readBundle decodes the first JSON file in a tar archive, which may be compressed.
func readBundle(r io.Reader) (*Evidence, error) {
	r, err := input.Decompress(r)
	if err != nil {
		return nil, err
	}
	archive := tar.NewReader(io.LimitReader(r, 2*maxEvidenceSize))
	for {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil, errors.New("it has no evidence.json; extract other archives first")
		case err != nil:
			return nil, err
		case path.Ext(header.Name) == ".json" && path.Dir(header.Name) == ".":
			e := &Evidence{}
			if err := safejson.Decode(archive, maxEvidenceSize, e); err != nil {
				return nil, err
			}
			return e, e.validate()
		}
	}
}

// validate rejects decoded evidence that the analyzers cannot handle.
func (e *Evidence) validate() error {
	switch {
	case len(e.Servers) > maxBundleServers:
		return fmt.Errorf("it has %d servers, and the limit is %d", len(e.Servers), maxBundleServers)
	case slices.ContainsFunc(e.Servers, func(s servers.Sample) bool { return s.Before == nil || s.After == nil }):
		return errors.New("a server's snapshot is missing")
	case e.Store != nil && e.Store.Store == nil:
		return errors.New("the store is missing")
	case slices.Contains(e.Heaps, nil):
		return errors.New("a heap profile is missing")
	}
	return nil
}

// pathInStore matches, in JSON, a path below a store, whose directories are named after accounts
// and streams. It ends at ": " or at the end of the string.
var pathInStore = regexp.MustCompile(`/jetstream/(?:[^"\\]|\\.)*?(: |")`)

// redacted returns a copy without the names of accounts, streams and consumers. Text from logs
// can hold them anywhere, so only the conclusions are kept.
func (e *Evidence) redacted() (*Evidence, error) {
	data, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	r := &Evidence{}
	if err := json.Unmarshal(pathInStore.ReplaceAll(data, []byte("/jetstream/…$1")), r); err != nil {
		return nil, err
	}
	servers.Redact(r.Servers)
	if r.Store != nil {
		store.Redact(r.Store)
	}
	const removed = "(redacted)"
	if r.Logs != nil {
		for i := range r.Logs.Findings {
			f := &r.Logs.Findings[i]
			f.Summary, f.Evidence, f.Steps = "The log of {node} shows "+f.ID, []string{removed}, nil
		}
		for i := range r.Logs.Warnings {
			r.Logs.Warnings[i].Example = removed
		}
	}
	for i, g := range r.Gaps {
		if g.Source == diagnosis.Monitoring {
			r.Gaps[i].Target, r.Gaps[i].Reason = "a server", removed // may name the account of /raftz
		}
	}
	return r, nil
}
