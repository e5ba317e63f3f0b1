//go:build e2e && linux

package checkup

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"storebench/internal/doctor/servers"
	"storebench/internal/nats/monitor"
)

// TestBundleOfManyStreams: what bounds a bundle leaves room for a large cluster, whose servers
// tell little more than names.
func TestBundleOfManyStreams(t *testing.T) {
	const size, streams = 5, 10_000
	seen := &Seen{At: time.Now()}
	for s := range size {
		account := monitor.Account{Name: "APP", ID: "APP"}
		for n := range streams {
			group := &monitor.Cluster{Leader: "n1", Replicas: []monitor.Replica{{Name: "n2", Current: true}, {Name: "n3", Current: true}}}
			account.Streams = append(account.Streams, monitor.Stream{
				Name: fmt.Sprint("S", n), Cluster: group, Consumers: []monitor.Consumer{{Name: "c", Cluster: group}, {Name: "d"}},
			})
		}
		name := fmt.Sprint("n", s)
		look := &monitor.Look{Server: name, Varz: &monitor.Varz{ID: name, Name: name}, Jsz: &monitor.Jsz{Accounts: []monitor.Account{account}}}
		seen.Servers = append(seen.Servers, servers.Watched{Watched: monitor.Watched{Before: look, After: look}})
	}
	var bundle bytes.Buffer
	if err := WriteBundle(&bundle, Check(seen), false); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d MB", bundle.Len()>>20)
	again, err := ReadBundle(&bundle)
	if err != nil || len(again.Servers) != size || len(again.Servers[4].After.Jsz.Accounts[0].Streams) != streams {
		t.Errorf("what was kept is not read again: %v", err)
	}
}
