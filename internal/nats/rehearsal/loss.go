package rehearsal

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/nats/storedir"
)

// Loss is what a start does not have of a stream that was there before it.
type Loss struct {
	Stream string `json:"stream"` // ACCOUNT > STREAM
	After  Kind   `json:"after"`
	What   What   `json:"what"`
	// Had and Has are counts of messages or of consumers.
	Had uint64 `json:"had,omitempty"`
	Has uint64 `json:"has,omitempty"`
}

// What says what is lost.
type What string

// Losses, the worst first.
const (
	Deleted    What = "deleted"    // the server has removed the stream's files
	Gone       What = "gone"       // the stream was not restored
	Messages   What = "messages"   // fewer than there were
	Fewer      What = "fewer"      // the same, unless a client has deleted them since the state file was written
	Unreadable What = "unreadable" // they are counted, and cannot be read
	Consumers  What = "consumers"  // fewer than there were
)

// before says which start left the store to which.
var before = map[Kind]Kind{Other: Next, Back: Other, Crashed: Next, Again: Crashed}

// known is what is known of a stream at some moment.
type known struct {
	Stream
	at   time.Time
	gone bool // it was lost before, which is told already
	// files says that nobody restored it yet, and unclear that not even its files tell what it holds.
	files, unclear bool
}

// restored says whether any start had a stream.
func (r *Report) restored(name string) bool {
	return slices.ContainsFunc(r.Starts, func(s Start) bool { _, has := s.Streams[name]; return has })
}

// losses compares what each start restored with what was there before it, first of all in the files.
func losses(store *storedir.Store, r *Report) (all []Loss) {
	r.Files = map[string]uint64{}
	for _, s := range store.Streams {
		name := s.Account + " > " + s.Name
		busy := slices.Contains(r.Changed, name)
		files := ofFiles(s)
		if !files.unclear {
			r.Files[name] = files.Messages
		}
		found := map[Kind]known{"": files}
		for _, start := range r.Starts {
			had := found[before[start.Kind]]
			if start.Failed != "" {
				found[start.Kind] = had
				continue
			}
			has, restored := start.Streams[name]
			if !restored && busy { // the view is no snapshot, so a start may read a block in the middle of an append
				if !r.restored(name) && r.Stopped == "" {
					r.Stopped = fmt.Sprintf("no start could read stream %s while a server was writing to it", name)
				}
				found[start.Kind] = had
				continue
			}
			now := known{Stream: has, at: start.At.Add(start.Took), gone: !restored}
			found[start.Kind] = now
			if had.gone {
				continue
			}
			lost := Loss{Stream: name, After: start.Kind}
			switch missing := missing(s, had, now, busy); {
			case slices.Contains(start.Deleted, name):
				lost.What = Deleted
			case !restored:
				lost.What = Gone
			case missing != "":
				lost.What, lost.Had, lost.Has = missing, had.Messages, has.Messages
			case has.Read != nil && *has.Read < has.Messages:
				lost.What, lost.Had, lost.Has = Unreadable, has.Messages, *has.Read
			case has.Read == nil && len(has.Consumers) < len(had.Consumers): // who reads has none of the stream's
				lost.What, lost.Had, lost.Has = Consumers, uint64(len(had.Consumers)), uint64(len(has.Consumers))
			default:
				continue
			}
			all = append(all, lost)
		}
	}
	return all
}

// ofFiles is what a stream's files say that it holds.
func ofFiles(s storedir.Stream) known {
	k := known{files: true, unclear: true}
	for _, c := range s.Consumers {
		k.Consumers = append(k.Consumers, c.Name)
	}
	if st := s.Log.State; st != nil && st.Known {
		k.unclear, k.at = false, st.Written
		k.Messages, k.First, k.Last, k.FirstTime, k.LastTime = st.Msgs, st.First, st.Last, st.FirstTime, st.LastTime
	}
	return k
}

// missing says whether messages are missing that no limit and no consumer has removed meanwhile: it is Messages, Fewer or
// empty. busy says that somebody wrote to the stream.
func missing(s storedir.Stream, had, has known, busy bool) What {
	switch {
	case had.unclear, has.Messages >= had.Messages:
		return ""
	case had.files && s.Log.State.Lost > 0:
		return Messages
	case busy, had.files && s.Log.State.Outdated != "":
		if keepsAll(s) {
			return Fewer
		}
		return ""
	case had.files && s.Config != nil && s.Config.Retention != "limits": // a start removes what every consumer has acknowledged
		return ""
	}
	if had.Messages-has.Messages > expired(s, had, has) {
		return Messages
	}
	return ""
}

// keepsAll says whether nothing but a client's delete or purge removes messages of a stream.
func keepsAll(s storedir.Stream) bool {
	c := s.Config
	return c != nil && c.Retention == "limits" && c.MaxAge == 0 && c.MaxBytes <= 0 && c.MaxMsgs <= 0 && c.MaxMsgsPer <= 0 && s.Log.Expiries == nil
}

// expired is how many messages may have gone by their age between two moments.
func expired(s storedir.Stream, had, has known) (n uint64) {
	for _, own := range []*storedir.Index{s.Log.Expiries, s.Log.Schedules} {
		if own != nil && own.Next.Before(has.at) {
			n += own.Count
		}
	}
	if s.Config != nil && (s.Config.MaxAge == 0 || had.FirstTime.Add(s.Config.MaxAge).After(has.at)) {
		return n
	}
	if had.files { // it may have been long ago
		return n + max(has.First, had.First) - had.First
	}
	// Between two starts it is seconds: ten times as many as in the mean is a burst.
	share := float64(has.at.Sub(had.at)) / float64(max(1, had.LastTime.Sub(had.FirstTime)))
	return n + 1 + uint64(min(1, 10*share)*float64(had.Messages))
}

// changed are the streams to which somebody wrote between two readings. Those that are gone since are left out of
// the first one: nobody can tell whether a start would have had them.
func changed(before, after *storedir.Store) (names []string) {
	at := map[string]storedir.Log{}
	for _, s := range after.Streams {
		at[s.Account+" > "+s.Name] = s.Log
	}
	before.Streams = slices.DeleteFunc(before.Streams, func(s storedir.Stream) bool {
		name := s.Account + " > " + s.Name
		was, is := s.Log, at[name]
		if !was.LastWrite.Equal(is.LastWrite) || was.BlockBytes != is.BlockBytes || was.Blocks != is.Blocks {
			names = append(names, name)
		}
		_, there := at[name]
		return !there
	})
	return names
}
