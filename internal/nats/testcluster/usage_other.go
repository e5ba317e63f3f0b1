//go:build !linux

package testcluster

// Resource usage is only available on Linux.

func (n *Node) PeakMemory() int64 { return 0 }

func (n *Node) Memory() Memory { return Memory{} }

func (n *Node) WrittenBytes() int64 { return 0 }

func (n *Node) stopped() bool { return false }
