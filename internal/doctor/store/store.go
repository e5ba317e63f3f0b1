// Package store lists the message blocks of each stream in a JetStream store. It uses only the
// names and sizes of files, and opens none.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/internal/worker"
)

// Listing describes the streams of a store that have blocks, the largest first.
type Listing struct {
	Streams []Stream `json:"streams"`
}

// Stream describes the message blocks of a stream. Sizes are in bytes.
type Stream struct {
	Account      string `json:"account"`
	Name         string `json:"name"`
	Blocks       int64  `json:"blocks"`
	Bytes        int64  `json:"bytes"`
	LargestBlock int64  `json:"largest_block"`
	Encrypted    bool   `json:"encrypted"`
}

// Dir returns the directory that holds the accounts of a store, given that directory or the
// store_dir above it.
func Dir(dir string) (string, error) {
	sub := filepath.Join(dir, "jetstream")
	_, err := os.Stat(sub)
	if abs, _ := filepath.Abs(dir); errors.Is(err, fs.ErrNotExist) && filepath.Base(abs) == "jetstream" {
		return dir, nil
	}
	return sub, err
}

// List lists the store in dir through a worker. It returns nil if dir holds no store.
func List(ctx context.Context, dir string) (*Listing, error) {
	listing, err := listTask.Call(ctx, dir, dir, worker.Timeouts{Idle: worker.IdleTimeout})
	return listing, worker.CommandError(ctx, err)
}

// listTask sends nil once per second while it makes progress, and then the listing.
var listTask = worker.Define("list-store", func(_ context.Context, dir string, out worker.Out[*Listing]) error {
	last := time.Now()
	listing, err := list(dir, func() {
		if time.Since(last) >= time.Second {
			last = time.Now()
			out.Send(nil)
		}
	})
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run as the server's user or as root", err)
	}
	out.Send(listing)
	return err
})

// list walks ACCOUNT/streams/STREAM/msgs, and calls progress for each file.
func list(dir string, progress func()) (*Listing, error) {
	dir, err := Dir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	accounts, err := readDir(dir)
	if err != nil {
		return nil, err
	}
	listing := &Listing{Streams: []Stream{}}
	for _, account := range accounts {
		if account.Name() == "lost+found" { // only root can read it
			continue
		}
		streamsDir := filepath.Join(dir, account.Name(), "streams")
		streams, err := readDir(streamsDir)
		if err != nil {
			return nil, err
		}
		for _, stream := range streams {
			s := Stream{Account: account.Name(), Name: stream.Name()}
			if err := s.addBlocks(filepath.Join(streamsDir, s.Name, "msgs"), progress); err != nil {
				return nil, err
			}
			if s.Blocks > 0 {
				listing.Streams = append(listing.Streams, s)
			}
		}
	}
	slices.SortStableFunc(listing.Streams, func(a, b Stream) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return listing, nil
}

// addBlocks counts the blocks in dir. An encrypted block N.blk has its key in N.key.
func (s *Stream) addBlocks(dir string, progress func()) error {
	files, err := readDir(dir)
	for _, file := range files {
		progress()
		switch filepath.Ext(file.Name()) {
		case ".key":
			s.Encrypted = true
		case ".blk":
			info, err := file.Info()
			if errors.Is(err, fs.ErrNotExist) { // a running server removed it
				continue
			} else if err != nil {
				return err
			}
			s.Blocks, s.Bytes, s.LargestBlock = s.Blocks+1, s.Bytes+info.Size(), max(s.LargestBlock, info.Size())
		}
	}
	return err
}

// readDir is like os.ReadDir, but returns no entries if dir is missing or is not a directory.
func readDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	return entries, err
}

// maxRows is the number of streams in a report that is not verbose.
const maxRows = 10

// Analyze returns the tables of a listing. It has no findings.
func Analyze(l *Listing) diagnosis.Analysis {
	shown := min(len(l.Streams), maxRows)
	largest, rest := table("Largest streams", l.Streams[:shown]), table("Other streams", l.Streams[shown:])
	if len(rest.Rows) > 0 {
		largest.Rest = "… and " + units.Comma(int64(len(rest.Rows))) + " more, which -v lists"
	}
	return diagnosis.Analysis{
		Source: diagnosis.Store, Checked: "file names and sizes of " + units.Plural(len(l.Streams), "stream"),
		Overview: []page.Part{largest}, Details: []page.Part{rest},
	}
}

func table(title string, streams []Stream) page.Part {
	t := page.Part{Title: title, Columns: []string{"stream", "#size", "#blocks", "#largest block", "encrypted"}}
	for _, s := range streams {
		encrypted := "no"
		if s.Encrypted {
			encrypted = "yes"
		}
		t.Rows = append(t.Rows, []string{s.Account + " > " + s.Name, page.Size(s.Bytes), units.Comma(s.Blocks), page.Size(s.LargestBlock), encrypted})
	}
	return t
}
