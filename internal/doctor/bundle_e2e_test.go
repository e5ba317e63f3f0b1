//go:build e2e && linux

package doctor

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"storebench/internal/doctor/servers"
	"storebench/internal/nats/monitor"
)

// The limits of a bundle admit a large cluster.
func TestBundleOfManyStreams(t *testing.T) {
	const size, streams = 5, 10_000
	e := &Evidence{At: time.Now()}
	for s := range size {
		account := monitor.Account{Name: "APP", ID: "APP"}
		for n := range streams {
			group := &monitor.Cluster{Leader: "n1", Replicas: []monitor.Replica{{Name: "n2", Current: true}, {Name: "n3", Current: true}}}
			account.Streams = append(account.Streams, monitor.Stream{
				Name: fmt.Sprint("S", n), Cluster: group, Consumers: []monitor.Consumer{{Name: "c", Cluster: group}, {Name: "d"}},
			})
		}
		name := fmt.Sprint("n", s)
		snapshot := &monitor.Snapshot{Server: name, Varz: &monitor.Varz{ID: name, Name: name}, Jsz: &monitor.Jsz{Accounts: []monitor.Account{account}}}
		e.Servers = append(e.Servers, servers.Sample{Sample: monitor.Sample{Before: snapshot, After: snapshot}})
	}
	var bundle bytes.Buffer
	if err := e.WriteBundle(&bundle, false); err != nil {
		t.Fatal(err)
	}
	read, err := readBundle(&bundle)
	if err != nil || len(read.Servers) != size || len(read.Servers[size-1].After.Jsz.Accounts[0].Streams) != streams {
		t.Errorf("the bundle does not round-trip: %v", err)
	}
}
