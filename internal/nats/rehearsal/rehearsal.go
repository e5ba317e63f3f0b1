// Package rehearsal starts a real nats-server on a copy-on-write view of a store, and says what
// is there afterwards.
//
// The view is an overlay whose upper side lies in memory. It is mounted in a mount namespace of
// its own, in which all else is read-only, and the server runs there without a network: the store
// stays as it is, nobody reaches the server, and all of it ends with its first process, however
// that ends. It works on Linux alone.
//
// The server is started several times: on the store as it lies there, and on one without the
// state files of its streams, so that it reads every block as after a crash; then once more after
// a clean stop. Another version may take the store in between, and give it back.
package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"storebench/internal/nats/config"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/storedir"
)

// Server is a nats-server that is started.
type Server struct {
	Program string `json:"program,omitempty"` // its file; empty for the one linked into this program
	Version string `json:"version"`           // "2.12.4"
}

// Options say how a start is rehearsed.
type Options struct {
	// Account and Stream are patterns of names as in storedir.Options. What does not fit is not in the view.
	Account string `json:"account,omitempty"`
	Stream  string `json:"stream,omitempty"`
	// Server is the one that is started. Other, where there is one, takes the store from it and gives it back.
	Server Server  `json:"server"`
	Other  *Server `json:"other,omitempty"`
	// Config is a nats.conf, of which the encryption keys are read; empty for none.
	Config string `json:"config,omitempty"`
	// Memory is how many bytes a server may take, and how many it may write.
	Memory int64 `json:"memory"`
	// Time is how long all starts may take together.
	Time time.Duration `json:"time_ns"`
}

// shows says whether a stream is to be in the view.
func (o Options) shows(s storedir.Stream) bool {
	fits := func(pattern, name string) bool {
		ok, err := path.Match(pattern, name)
		return pattern == "" || ok && err == nil
	}
	return fits(o.Account, s.Account) && fits(o.Stream, s.Name)
}

// LeastMemory is what a server takes that has nothing to restore.
const LeastMemory = 128 << 20

// TooMuch is Start.Failed of a server that took more memory than Options.Memory.
const TooMuch = "it took more memory than it may"

// Kind says which start it is.
type Kind string

// The starts, in their order.
const (
	Next    Kind = "next"    // on the store as it is
	Other   Kind = "other"   // the other version, after a clean stop of Next
	Back    Kind = "back"    // the first version again, after a clean stop of Other
	Crashed Kind = "crashed" // without the streams' state files
	Again   Kind = "again"   // after a clean stop of Crashed; it reads every message of a plain store
)

// Start is one start of a nats-server.
type Start struct {
	Kind    Kind      `json:"kind"`
	Version string    `json:"version"`
	At      time.Time `json:"at"`
	// Took is how long it was until the streams were there, in nanoseconds, or until it was given up.
	Took time.Duration `json:"took_ns"`
	// Memory is what the server had at most, Written what the view has grown to, both in bytes.
	Memory  int64 `json:"memory"`
	Written int64 `json:"written"`
	// Failed says why the server did not come so far; empty for one that did.
	Failed string `json:"failed,omitempty"`
	// Said are its warnings and errors but for those about the missing network.
	Said []Said `json:"said,omitempty"`
	// Streams are those that it restored, by "ACCOUNT > STREAM".
	Streams map[string]Stream `json:"streams,omitempty"`
	// Deleted are those whose files it has removed.
	Deleted []string `json:"deleted,omitempty"`
}

// Stream is what a start restored of a stream.
type Stream struct {
	monitor.StreamState
	Consumers []string `json:"consumers,omitempty"`
	// Read is how many messages could be read one by one; nil where that was not tried.
	Read *uint64 `json:"read,omitempty"`
}

// Said is what a server logged, and how often.
type Said struct {
	Level string `json:"level"`
	Text  string `json:"text"`            // of the first such line
	Grave bool   `json:"grave,omitempty"` // it says that something failed or is damaged
	Count int    `json:"count"`
}

// Report is what the starts showed.
type Report struct {
	Starts []Start `json:"starts"`
	// Files is how many messages the streams' state files tell of, where they can be read.
	Files map[string]uint64 `json:"files,omitempty"`
	// Losses are what a start does not have that was there before it.
	Losses []Loss `json:"losses,omitempty"`
	// Changed are streams to which somebody wrote meanwhile: a server runs on the store.
	Changed []string `json:"changed,omitempty"`
	// Writer is the line of releases that wrote the store's state files, such as 2.10; empty where they do not tell.
	Writer string `json:"writer,omitempty"`
	// Stopped says why the later starts are missing; empty when they are not.
	Stopped string `json:"stopped,omitempty"`
}

// ErrNeeds is in the error of a machine, or of a store, on which no view can be made. Its text says what to do.
var ErrNeeds = errors.New("a restart cannot be rehearsed here")

// ErrKey is in the error of an encrypted store whose key is not known.
var ErrKey = errors.New("the store is encrypted: name the server's nats.conf with --nats-config, which has the key")

// Run rehearses on the store that storedir.Find returned, and tells how far it is at each sign of
// life. Where it takes too long, or a view fails, it returns the starts that it has, unless there is none.
func Run(ctx context.Context, dir string, opts Options, tell func(string)) (*Report, error) {
	reading := storedir.Options{Progress: func(files, _ int64) { tell(fmt.Sprintf("%d files seen", files)) }}
	var settings config.StoreSettings
	var err error
	if opts.Config != "" {
		if settings, err = config.ReadStoreSettings(opts.Config); err == nil {
			reading.Decrypt, err = settings.Decrypter()
		}
	}
	if err != nil {
		return nil, err
	}
	before, err := storedir.Read(ctx, dir, reading)
	if err != nil {
		return nil, err
	}
	before.Streams = slices.DeleteFunc(before.Streams, func(s storedir.Stream) bool { return !opts.shows(s) })
	if slices.ContainsFunc(before.Streams, func(s storedir.Stream) bool { return s.Cipher != storedir.Plain }) {
		if opts.Config == "" {
			return nil, ErrKey
		}
		if err := settings.KeyError(); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrKey, err)
		}
	}
	report := &Report{Writer: writer(before)}
	within, stop := context.WithTimeoutCause(ctx, opts.Time, fmt.Errorf("the starts were stopped after %v", opts.Time))
	defer stop()
	for _, steps := range plan(before, opts, settings) {
		err := view{dir: dir, store: before, opts: opts, named: settings.ServerName() != ""}.run(within, steps, func(e event) {
			if e.Start != nil {
				report.Starts = append(report.Starts, *e.Start)
			}
			tell(e.Progress)
		})
		if err != nil && len(report.Starts) == 0 {
			return nil, err
		}
		if last := len(report.Starts) - 1; err == nil && report.Starts[last].Failed == TooMuch {
			err = fmt.Errorf("a start took %d MiB of memory", report.Starts[last].Memory>>20)
		}
		if err != nil {
			report.Stopped = err.Error()
			break
		}
	}
	if after, err := storedir.Read(ctx, dir, reading); err == nil {
		report.Changed = changed(before, after)
	}
	report.Losses = losses(before, report)
	return report, nil
}

// writers are the first lines of releases that write a version of state files (fullStateVersion in filestore.go).
var writers = map[int]string{1: "2.10", 2: "2.11", 3: "2.12", 4: "2.14"}

// writer is the oldest one of a store's state files.
func writer(store *storedir.Store) string {
	oldest := 0
	for _, s := range store.Streams {
		if st := s.Log.State; st != nil && st.Known && (oldest == 0 || st.Version < oldest) {
			oldest = st.Version
		}
	}
	return writers[oldest]
}

// view is a view of a store that is to be made.
type view struct {
	dir   string
	store *storedir.Store
	opts  Options
	named bool // the servers have the name that they have in their cluster
}
