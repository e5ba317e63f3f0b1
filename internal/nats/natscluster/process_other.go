//go:build !linux

package natscluster

import (
	"syscall"

	"storebench/internal/sys/reexec"
)

// diesWithParent is a group of its own where the system has no more to offer: the pipe
// tells the guard, unless the guard itself is killed.
func diesWithParent() *syscall.SysProcAttr { return reexec.OwnGroup() }
