//go:build !linux

package natscluster

import "context"

// PeakMemory is known on Linux only.
func (n *Node) PeakMemory() int64 { return 0 }

// Memory is known on Linux only.
func (n *Node) Memory() Memory { return Memory{} }

// WrittenBytes is known on Linux only.
func (n *Node) WrittenBytes() int64 { return 0 }

// ReadBytes is known on Linux only.
func (n *Node) ReadBytes(context.Context) Reads { return Reads{} }

// stopped is known on Linux only.
func (n *Node) stopped() bool { return false }
