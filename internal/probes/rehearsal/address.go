package rehearsal

// This file chooses the one address on which a host listens. It goes by the interfaces and the routing table, and sends
// nothing, because an address that another host has may lead to a stranger from here.

import (
	"net"
	"net/netip"
	"slices"
)

// chooseRoute returns the address and the port of one of the hosts. It prefers a subnet that all hosts are in, and otherwise
// takes the address from which source says that this host reaches another.
func chooseRoute(all []introduction, index, port int, source func(to netip.Addr) netip.Addr) (_ netip.AddrPort, found bool) {
	own := all[index]
	var others [][]netip.Prefix
	for i, host := range all {
		switch {
		case host.Network != own.Network:
			others = append(others, uniqueAddresses(all, host))
		case i < index:
			port++
		}
	}
	if others == nil {
		const anyFreePort = 0
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), anyFreePort), true
	}

	candidates := uniqueAddresses(all, own)
	for _, candidate := range candidates {
		inSubnet := func(p netip.Prefix) bool { return candidate.Contains(p.Addr()) }
		isOutside := func(addresses []netip.Prefix) bool { return !slices.ContainsFunc(addresses, inSubnet) }
		if !slices.ContainsFunc(others, isOutside) {
			return netip.AddrPortFrom(candidate.Addr(), uint16(port)), true
		}
	}
	for _, other := range others[0] {
		address := source(other.Addr())
		if hasAddress(candidates, address) {
			return netip.AddrPortFrom(address, uint16(port)), true
		}
	}
	return netip.AddrPort{}, false
}

// uniqueAddresses returns the addresses of a host that no other has, unlike that of Docker's bridge. They are sorted, so that
// all hosts prefer the same subnet, and private addresses come first.
func uniqueAddresses(all []introduction, host introduction) []netip.Prefix {
	var private, public []netip.Prefix
	for _, p := range slices.SortedFunc(slices.Values(host.Addresses), byAddress) {
		hasItToo := func(other introduction) bool {
			return other.Network != host.Network && hasAddress(other.Addresses, p.Addr())
		}
		switch {
		case slices.ContainsFunc(all, hasItToo):
		case p.Addr().IsPrivate():
			private = append(private, p)
		default:
			public = append(public, p)
		}
	}
	return append(private, public...)
}

func byAddress(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) }

func hasAddress(prefixes []netip.Prefix, address netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Addr() == address })
}

// sourceAddress returns the address from which this host would reach another, or the zero value. Connecting a UDP socket only
// consults the routing table.
func sourceAddress(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, DefaultPort)))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// ownInterfaces returns the addresses beyond loopback of each interface that is running, by its name.
func ownInterfaces() map[string][]netip.Prefix {
	byName := map[string][]netip.Prefix{}
	interfaces, _ := net.Interfaces() // a host without addresses is reported later
	for _, in := range interfaces {
		addresses, _ := in.Addrs()
		for _, address := range addresses {
			p, err := netip.ParsePrefix(address.String())
			if err == nil && p.Addr().IsGlobalUnicast() && in.Flags&net.FlagRunning != 0 {
				byName[in.Name] = append(byName[in.Name], p)
			}
		}
	}
	return byName
}

func ownAddresses() (all []netip.Prefix) {
	for _, addresses := range ownInterfaces() {
		all = append(all, addresses...)
	}
	return all
}

// interfaceOf returns the name of the interface that has an address, or "" for loopback.
func interfaceOf(address netip.Addr) string {
	for name, addresses := range ownInterfaces() {
		if hasAddress(addresses, address) {
			return name
		}
	}
	return ""
}
