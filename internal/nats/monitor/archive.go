package monitor

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"

	"storebench/internal/safejson"
)

// artifactEndpoints maps the artifact directories of an archive to endpoints.
var artifactEndpoints = map[string]string{"variables": "varz", "jetstream_info": "jsz", "health": "healthz", "routes": "routez"}

// artifactPath matches one page of an artifact, and captures the server's directory and the artifact's name.
var artifactPath = regexp.MustCompile(`^(capture/clusters/[^/]+/[^/]+)/(\w+)/\d+\.json$`)

// maxArchivedServers limits the cost of analysis, which compares all pairs of servers.
const maxArchivedServers = 500

// errNotGathered means that the archive has no response for an endpoint.
var errNotGathered = errors.New("not in the archive")

// ReadArchive returns the servers in a `nats audit gather` archive. They replay the recorded responses.
func ReadArchive(archive *zip.Reader) (servers []*Server, err error) {
	pages := map[string]map[string][]*zip.File{} // by server directory and endpoint, in order
	budget := uint64(maxResponseBytes)
	for _, file := range archive.File {
		m := artifactPath.FindStringSubmatch(file.Name)
		if m == nil || artifactEndpoints[m[2]] == "" {
			continue
		}
		if file.UncompressedSize64 > budget { // archive/zip enforces the declared size
			return nil, fmt.Errorf("the archive has more than %d MiB of monitoring data", maxResponseBytes>>20)
		}
		budget -= file.UncompressedSize64
		dir, endpoint := m[1], artifactEndpoints[m[2]]
		if pages[dir] == nil {
			pages[dir] = map[string][]*zip.File{}
		}
		pages[dir][endpoint] = append(pages[dir][endpoint], file)
	}
	if len(pages) == 0 {
		return nil, errors.New("not a `nats audit gather` archive: it has no server data")
	}
	if len(pages) > maxArchivedServers {
		return nil, fmt.Errorf("the archive has more than %d servers", maxArchivedServers)
	}
	for _, dir := range slices.Sorted(maps.Keys(pages)) {
		responses := map[string][]byte{}
		for endpoint, files := range pages[dir] {
			if responses[endpoint], err = mergePages(files); err != nil {
				return nil, err
			}
		}
		var v Varz
		if json.Unmarshal(responses["varz"], &v) == nil && responses["jsz"] == nil && v.JetStream.Config == nil {
			responses["jsz"], _ = json.Marshal(Jsz{Now: v.Now, Disabled: true}) // not gathered if JetStream is disabled
		}
		servers = append(servers, &Server{Name: path.Base(dir), send: func(_ context.Context, req request) (io.ReadCloser, error) {
			switch {
			case req.endpoint == "raftz":
				return nil, ErrNoEndpoint
			case responses[req.endpoint] == nil:
				return nil, errNotGathered
			}
			return io.NopCloser(bytes.NewReader(responses[req.endpoint])), nil
		}})
	}
	return servers, nil
}

// mergePages combines the pages of a response and concatenates their account lists.
func mergePages(files []*zip.File) ([]byte, error) {
	const list = "account_details"
	merged := map[string]json.RawMessage{}
	for _, file := range files {
		page, err := readPage(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
		if head, tail := merged[list], page[list]; bytes.HasSuffix(head, []byte("]")) && bytes.ContainsRune(head, '{') {
			if page[list] = head; bytes.ContainsRune(tail, '{') {
				page[list] = append(append(head[:len(head)-1], ','), tail[1:]...)
			}
		}
		maps.Copy(merged, page)
	}
	return json.Marshal(merged)
}

// readPage decodes a response and removes the system account's envelope, if any.
func readPage(file *zip.File) (page map[string]json.RawMessage, err error) {
	r, err := file.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if err := safejson.Decode(r, maxResponseBytes, &page); err != nil {
		return nil, errors.New("not a valid monitoring response")
	}
	if data := page["data"]; data != nil && page["server"] != nil {
		page = nil
		err = safejson.Unmarshal(data, &page)
	}
	return page, err
}
