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
	"strings"

	"storebench/internal/safejson"
)

// artifacts are the endpoints whose answers lie in these directories of an archive.
var artifacts = map[string]string{"variables": "varz", "jetstream_info": "jsz", "health": "healthz", "routes": "routez"}

// ofServer finds the directory of a server in an archive, its name, and what a page is of.
var ofServer = regexp.MustCompile(`^(capture/clusters/[^/]+/([^/]+))/(\w+)/\d+\.json$`)

// mostArchived is how many servers an archive may tell of; each is compared with each.
const mostArchived = 500

var errNotGathered = errors.New("it is not in the archive")

// Archived are the servers in an archive of `nats audit gather`. Each answers with what was gathered.
func Archived(archive *zip.Reader) (servers []*Server, err error) {
	found, ofAccounts, left := map[string]map[string][]*zip.File{}, map[string][]*zip.File{}, uint64(maxAnswer)
	for _, file := range archive.File { // the pages are in order
		if dir := path.Dir(file.Name); strings.HasSuffix(dir, "/account_subs") {
			ofAccounts[dir] = append(ofAccounts[dir], file)
		}
		m := ofServer.FindStringSubmatch(file.Name)
		if m == nil || artifacts[m[3]] == "" {
			continue
		}
		if found[m[1]] == nil {
			found[m[1]] = map[string][]*zip.File{}
		}
		found[m[1]][artifacts[m[3]]] = append(found[m[1]][artifacts[m[3]]], file)
	}
	if len(found) == 0 {
		return nil, errors.New("it is no archive of `nats audit gather`: no server's answers are in it")
	}
	if len(found) > mostArchived {
		return nil, fmt.Errorf("it tells of more than %d servers", mostArchived)
	}
	for _, dir := range slices.Sorted(maps.Keys(found)) {
		answers := map[string][]byte{}
		for endpoint, pages := range found[dir] {
			if answers[endpoint], err = gathered(pages, "account_details", &left); err != nil {
				return nil, err
			}
		}
		var v Varz
		if json.Unmarshal(answers["varz"], &v) == nil && answers["jsz"] == nil && v.JetStream.Config == nil {
			answers["jsz"], _ = json.Marshal(Jsz{Now: v.Now, Disabled: true}) // it is not gathered where JetStream is off
		}
		if pages := ofAccounts[path.Join("capture/accounts", v.System, "servers", path.Base(path.Dir(dir))+"__"+path.Base(dir), "account_subs")]; pages != nil {
			if answers["subsz"], err = gathered(pages, "subscriptions_list", &left); err != nil {
				return nil, err
			}
		}
		servers = append(servers, &Server{Name: path.Base(dir), ask: func(_ context.Context, q question) (io.ReadCloser, error) {
			switch {
			case q.endpoint == "raftz":
				return nil, ErrNoEndpoint
			case answers[q.endpoint] == nil:
				return nil, errNotGathered
			}
			return io.NopCloser(bytes.NewReader(answers[q.endpoint])), nil
		}})
	}
	return servers, nil
}

// gathered is an answer, which may have several pages: a list goes on from one to the next. left is how many bytes may still be unpacked.
func gathered(pages []*zip.File, list string, left *uint64) ([]byte, error) {
	for _, file := range pages { // no more is read of a page than it says
		if file.UncompressedSize64 > *left {
			return nil, fmt.Errorf("the answers of its servers have more than %d MB", maxAnswer>>20)
		}
		*left -= file.UncompressedSize64
	}
	whole := map[string]json.RawMessage{}
	for _, file := range pages {
		page, err := readPage(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
		if before, more := whole[list], page[list]; bytes.HasSuffix(before, []byte("]")) && bytes.ContainsRune(before, '{') {
			if page[list] = before; bytes.ContainsRune(more, '{') {
				page[list] = append(append(before[:len(before)-1], ','), more[1:]...)
			}
		}
		maps.Copy(whole, page)
	}
	return json.Marshal(whole)
}

// readPage reads an answer, with or without the server that gave it.
func readPage(file *zip.File) (page map[string]json.RawMessage, err error) {
	in, err := file.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if err := safejson.Decode(in, maxAnswer, &page); err != nil {
		return nil, errors.New("it is damaged, or no answer of a server")
	}
	if data := page["data"]; data != nil && page["server"] != nil {
		page = nil
		err = safejson.Unmarshal(data, &page)
	}
	return page, err
}
