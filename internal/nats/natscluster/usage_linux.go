package natscluster

import (
	"context"

	"github.com/prometheus/procfs"

	"storebench/internal/nats/monitor"
)

// PeakMemory is the largest resident memory of the server so far in bytes, 0 if
// unknown.
func (n *Node) PeakMemory() int64 {
	status, err := fromProc(n, procfs.Proc.NewStatus)
	if err != nil {
		return 0
	}
	return int64(status.VmHWM)
}

// Memory is what memory the server has now, zero if unknown.
func (n *Node) Memory() Memory {
	status, err := fromProc(n, procfs.Proc.NewStatus)
	if err != nil {
		return Memory{}
	}
	return Memory{Resident: int64(status.VmRSS), Files: int64(status.RssFile)}
}

// WrittenBytes is how much the server has had written to its file system so far, in
// bytes: pages that it made dirty, as /proc/PID/io counts them. It is 0 if unknown, and on
// a file system in memory.
func (n *Node) WrittenBytes() int64 {
	io, err := fromProc(n, procfs.Proc.IO)
	if err != nil {
		return 0
	}
	return int64(io.WriteBytes)
}

// ReadBytes is how much the server has read so far. Its process tells what it read from
// files and connections together (rchar in /proc/PID/io), and the server what messages came
// over connections; what the protocol adds to these counts as read from files.
func (n *Node) ReadBytes(ctx context.Context) Reads {
	io, err := fromProc(n, procfs.Proc.IO)
	if err != nil {
		return Reads{}
	}
	server, err := asked(ctx, n, (*monitor.Server).Varz)
	if err != nil {
		return Reads{}
	}
	return Reads{Files: int64(io.RChar) - server.InBytes, Device: int64(io.ReadBytes)}
}

// stopped says whether a signal keeps the server from running.
func (n *Node) stopped() bool {
	stat, err := fromProc(n, procfs.Proc.Stat)
	return err == nil && stat.State == "T"
}

// fromProc reads a file of the server's process in /proc.
func fromProc[T any](n *Node, read func(procfs.Proc) (T, error)) (none T, err error) {
	proc, err := procfs.NewProc(n.PID())
	if err != nil {
		return none, err
	}
	return read(proc)
}
