package rehearsal

import (
	"net/netip"
	"testing"
)

func hostWith(network string, addresses ...string) introduction {
	host := introduction{Network: network}
	for _, address := range addresses {
		host.Addresses = append(host.Addresses, netip.MustParsePrefix(address))
	}
	return host
}

func TestChooseRoute(t *testing.T) {
	const docker = "172.17.0.1/16"
	for _, tt := range []struct {
		name   string
		hosts  []introduction
		index  int
		source string // from which the routing table reaches any other host
		want   string // empty if there is no route
	}{
		{"one machine stays on loopback", []introduction{hostWith("a", "10.0.0.1/24"), hostWith("a", "10.0.0.1/24")}, 1, "", "127.0.0.1:0"},
		{
			"an address that every host has leads nowhere",
			[]introduction{hostWith("a", docker, "192.168.0.1/24"), hostWith("b", docker, "192.168.0.2/24")}, 0, "", "192.168.0.1:6222",
		},
		{
			"a private subnet comes before a public one",
			[]introduction{hostWith("a", "192.0.2.1/24", "192.168.0.1/24"), hostWith("b", "192.0.2.2/24", "192.168.0.2/24")},
			1, "", "192.168.0.2:6222",
		},
		{
			"a subnet must have all hosts",
			[]introduction{
				hostWith("a", "10.0.0.1/24", "10.1.0.1/24"), hostWith("b", "10.0.0.2/24", "10.1.0.2/24"), hostWith("c", "10.1.0.3/24"),
			},
			0, "", "10.1.0.1:6222",
		},
		{
			"other zones are reached by a route",
			[]introduction{hostWith("a", "10.0.0.1/24", "10.9.0.1/24"), hostWith("b", "10.1.0.2/24")}, 0, "10.9.0.1", "10.9.0.1:6222",
		},
		{
			"the second volume of a host has the next port",
			[]introduction{hostWith("a", "10.0.0.1/24"), hostWith("b", "10.0.0.2/24"), hostWith("a", "10.0.0.1/24")}, 2, "", "10.0.0.1:6223",
		},
		{"no route", []introduction{hostWith("a", "10.0.0.1/24"), hostWith("b", "10.1.0.2/24")}, 0, "", ""},
		{"no address of its own", []introduction{hostWith("a", docker), hostWith("b", docker)}, 0, "172.17.0.1", ""},
	} {
		source := func(netip.Addr) netip.Addr {
			address, _ := netip.ParseAddr(tt.source)
			return address
		}
		got, found := chooseRoute(tt.hosts, tt.index, DefaultPort, source)
		if found != (tt.want != "") || found && got.String() != tt.want {
			t.Errorf("%s: got %v, %v, want %q", tt.name, got, found, tt.want)
		}
	}
}
