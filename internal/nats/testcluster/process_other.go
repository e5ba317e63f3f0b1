//go:build !linux

package testcluster

import (
	"syscall"

	"storebench/internal/sys/reexec"
)

// childProcAttr puts a child in its own process group. Without a parent-death signal, the child
// survives if its supervisor is killed.
func childProcAttr() *syscall.SysProcAttr { return reexec.NewProcessGroup() }
