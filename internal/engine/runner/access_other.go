//go:build !linux

package runner

// Only Linux hosts take part in a run, so the directories of others need no look.

func mayWriteIn(string) bool   { return true }
func otherOwner(string) string { return "" }
