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
)

// artifacts are the directories of an archive in which the answers of endpoints lie.
var artifacts = map[string]string{"varz": "variables", "jsz": "jetstream_info", "healthz": "health", "routez": "routes", "connz": "connections"}

// ofServer finds the directory of a server in an archive.
var ofServer = regexp.MustCompile(`^(capture/clusters/[^/]+/([^/]+))/variables/\d+\.json$`)

// Archived are the servers in an archive of `nats audit gather`. Each answers with what was gathered.
func Archived(archive *zip.Reader) ([]*Server, error) {
	found := map[string]*Server{}
	for _, file := range archive.File {
		m := ofServer.FindStringSubmatch(file.Name)
		if m == nil {
			continue
		}
		found[m[1]] = &Server{Name: m[2], ask: func(_ context.Context, q question) (io.ReadCloser, error) {
			return gathered(archive, path.Join(m[1], artifacts[q.endpoint]), artifacts[q.endpoint] != "")
		}}
	}
	if len(found) == 0 {
		return nil, errors.New("it is no archive of `nats audit gather`: no server's variables are in it")
	}
	var servers []*Server
	for _, dir := range slices.Sorted(maps.Keys(found)) {
		servers = append(servers, found[dir])
	}
	return servers, nil
}

// gathered is an answer, which may have several pages: the accounts of JetStream go on from one to the next.
func gathered(archive *zip.Reader, dir string, known bool) (io.ReadCloser, error) {
	whole := map[string]json.RawMessage{}
	var accounts []json.RawMessage
	for _, file := range archive.File { // the pages are in order
		if !known || path.Dir(file.Name) != dir {
			continue
		}
		page, err := readPage(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
		var more []json.RawMessage
		if page["account_details"] != nil && json.Unmarshal(page["account_details"], &more) == nil {
			accounts = append(accounts, more...)
		}
		maps.Copy(whole, page)
	}
	if len(whole) == 0 {
		return nil, ErrNoEndpoint
	}
	if accounts != nil {
		whole["account_details"], _ = json.Marshal(accounts) // it was JSON a moment ago
	}
	text, err := json.Marshal(whole)
	return io.NopCloser(bytes.NewReader(text)), err
}

// readPage reads an answer, with or without the server that gave it.
func readPage(file *zip.File) (map[string]json.RawMessage, error) {
	in, err := file.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	text, err := io.ReadAll(io.LimitReader(in, maxAnswer))
	if err != nil {
		return nil, err
	}
	var page map[string]json.RawMessage
	if err := json.Unmarshal(text, &page); err != nil {
		return nil, errNotMonitoring
	}
	if page["data"] != nil && page["server"] != nil {
		var data map[string]json.RawMessage
		err := json.Unmarshal(page["data"], &data)
		return data, err
	}
	return page, nil
}
