package runner

// This file starts the members of a group, and gives up those that are lost.

import (
	"cmp"
	"context"
	"fmt"

	"storebench/internal/results"
)

// startAll starts a member for each volume. Their messages go to the inbox until done is closed.
func (g *group) startAll(_ context.Context, done <-chan struct{}) {
	for _, l := range g.Volumes {
		if err := g.start(l, done); err != nil {
			g.fail(err)
			break
		}
	}
}

// start starts the member of a volume, and passes its messages to the inbox until done is closed.
func (g *group) start(l Location, done <-chan struct{}) error {
	in, err := newMemberInput(g.session, l)
	if err != nil {
		return err
	}
	m := &member{Location: l, busy: true, patience: int(connectTimeout / heartbeatInterval)}
	m.recording.Name = m.name()
	m.recording.Volume.Path = l.Dir
	m.process, err = memberTask.Via(l.Command).Start(m.name(), in)
	if err != nil {
		return err
	}
	g.members = append(g.members, m)
	deliver := func(message memberMessage) {
		select {
		case g.inbox <- message:
		case <-done:
		}
	}
	go func() {
		for message := range m.process.Messages {
			deliver(memberMessage{Message: message, from: m})
		}
		deliver(memberMessage{from: m, closed: true})
	}()
	return nil
}

// lose gives up a member that has died or fallen silent. What it has sent so far stays in the result.
func (g *group) lose(m *member, cause error) {
	g.end(m)
	detail := fmt.Sprintf("storebench on its host was lost (%v). If the host has crashed, the next check or "+
		"storebench clean on it removes the scratch directories in %s and %s",
		cause, m.Dir, cmp.Or(g.MemoryDir, sharedMemoryDir))
	if !g.anyRoundStarted() {
		g.fail(fmt.Errorf("%s: %s", m.name(), detail))
		return
	}
	incident := results.Incident{Kind: results.HostLost, At: m.recording.Ended, Detail: detail}
	m.recording.Incidents = append(m.recording.Incidents, incident)
	g.collect()
	g.progress(Progress{Incident: true, Note: m.name() + ": " + detail})
	g.haltAll()
}
