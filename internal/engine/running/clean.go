package running

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
)

// Clean removes the streams that killed checks left in an account, and returns their names. It keeps those of
// a check that is still publishing, and returns them as active.
func Clean(ctx context.Context, login monitor.Login) (removed, active []string, err error) {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	js, err := connect(ctx, login, abort)
	if err != nil {
		return nil, nil, err
	}
	defer js.Conn().Close()
	if _, err := accountInfo(ctx, js); err != nil {
		return nil, nil, err
	}
	_, before, err := listRuns(ctx, js)
	if err != nil || len(before) == 0 {
		return nil, nil, err
	}
	time.Sleep(2 * probeInterval) // a running check publishes at least once per probeInterval
	streams, after, err := listRuns(ctx, js)
	if err != nil {
		return nil, nil, err
	}
	for token, names := range streams {
		if idle := after[token] == before[token]; idle {
			removed = append(removed, names...)
		} else {
			active = append(active, names...)
		}
	}
	if err := removeStreams(ctx, js, removed); err != nil {
		return nil, nil, cmp.Or(context.Cause(ctx), err)
	}
	return slices.Sorted(slices.Values(removed)), slices.Sorted(slices.Values(active)), nil
}

// listRuns returns, by token, the streams of each run and a counter that grows while the run is active. A
// stream belongs to a run only if its name, metadata and subject all have the token, which excludes a copy.
func listRuns(
	ctx context.Context, js jetstream.JetStream,
) (streams map[string][]string, activity map[string]uint64, _ error) {
	request, cancel := context.WithTimeout(ctx, jsload.RequestTimeout)
	defer cancel()
	streams = map[string][]string{}
	activity = map[string]uint64{}
	// ListStreams leaves out the streams that do not respond. Their names remain in unresponsive.
	unresponsive, err := listNames(request, js)
	list := js.ListStreams(request)
	for info := range list.Info() {
		unresponsive = slices.DeleteFunc(unresponsive, func(name string) bool { return name == info.Config.Name })
		token := info.Config.Metadata[ownerKey]
		suffix, named := strings.CutPrefix(info.Config.Name, namePrefix+token+"-")
		if named && slices.Equal(info.Config.Subjects, []string{subjectOf(token) + "." + suffix + ".>"}) {
			streams[token] = append(streams[token], info.Config.Name)
			activity[token] += 1 + info.State.LastSeq // a new stream counts, as does a new message
		}
	}
	err = cmp.Or(context.Cause(ctx), err, list.Err())
	if err == nil && len(unresponsive) > 0 {
		err = fmt.Errorf("stream %s does not respond, so nothing was removed: try again once its servers are back",
			unresponsive[0])
	}
	return streams, activity, err
}
