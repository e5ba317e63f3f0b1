package testcluster

import (
	"github.com/prometheus/procfs"
)

// PeakMemory returns the server's peak resident memory in bytes, or 0 if unknown.
func (n *Node) PeakMemory() int64 {
	status, err := readProc(n, procfs.Proc.NewStatus)
	if err != nil {
		return 0
	}
	return int64(status.VmHWM)
}

// Memory returns the server's current memory usage, or the zero value if unknown.
func (n *Node) Memory() Memory {
	status, err := readProc(n, procfs.Proc.NewStatus)
	if err != nil {
		return Memory{}
	}
	return Memory{Resident: int64(status.VmRSS), Files: int64(status.RssFile)}
}

// WrittenBytes returns the bytes of page cache that the server has dirtied (write_bytes in
// /proc/PID/io). It is 0 if unknown and on in-memory file systems.
func (n *Node) WrittenBytes() int64 {
	io, err := readProc(n, procfs.Proc.IO)
	if err != nil {
		return 0
	}
	return int64(io.WriteBytes)
}

// stopped reports whether the server is stopped by a signal.
func (n *Node) stopped() bool {
	stat, err := readProc(n, procfs.Proc.Stat)
	return err == nil && stat.State == "T"
}

// readProc reads one of the server's files in /proc.
func readProc[T any](n *Node, read func(procfs.Proc) (T, error)) (none T, err error) {
	proc, err := procfs.NewProc(n.PID())
	if err != nil {
		return none, err
	}
	return read(proc)
}
