package runner

// This file starts the members of a group, and gives up those that are lost.

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"storebench/internal/results"
)

// startAll starts a member for each volume. Their messages go to the inbox until done is closed.
func (g *group) startAll(ctx context.Context, done <-chan struct{}) {
	// A member gives up a leader that is silent, so none may start while storebench is still being copied for another.
	if err := reconnect(ctx, g.Volumes); err != nil {
		g.fail(err)
		return
	}
	members := make([]*member, len(g.Volumes))
	errs := onEach(g.Volumes, func(i int, _ Location) (err error) {
		members[i], err = g.start(ctx, i)
		return err
	})
	started := slices.DeleteFunc(members, func(m *member) bool { return m == nil })
	g.members = started
	for _, m := range started {
		go g.forward(m, done)
	}
	go func() {
		<-done
		for _, m := range started {
			m.process.Release() // which ends a connection that has outlived its member
		}
	}()
	if err := joinByCause(g.Volumes, errs); err != nil {
		g.fail(err)
	}
}

// start starts the member of a volume.
func (g *group) start(ctx context.Context, index int) (*member, error) {
	l := g.Volumes[index]
	in, err := newMemberInput(g.session, index)
	if err != nil {
		return nil, err
	}
	m := &member{Location: l, busy: true, patience: int(connectTimeout / heartbeatInterval)}
	m.recording.Name = m.name()
	m.recording.Volume.Path = l.Dir
	m.process, err = startOn(ctx, l, memberTask, m.name(), in)
	if err != nil {
		return nil, err
	}
	return m, nil
}

// forward passes the messages of m to the inbox until done is closed.
func (g *group) forward(m *member, done <-chan struct{}) {
	deliver := func(message memberMessage) {
		select {
		case g.inbox <- message:
		case <-done:
		}
	}
	for message := range m.process.Messages {
		deliver(memberMessage{Message: message, from: m})
	}
	deliver(memberMessage{from: m, closed: true})
}

// lose gives up a member that has died or fallen silent. What it has sent so far stays in the result.
func (g *group) lose(m *member, cause error) {
	g.end(m)
	clean := m.cleanAddress().command(m.Dir, cmp.Or(g.MemoryDir, sharedMemoryDir))
	detail := fmt.Sprintf("storebench on its host was lost (%v). If the host has crashed, the next check removes "+
		"the scratch directories, and so does %s", cause, clean)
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
