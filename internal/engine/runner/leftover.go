package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/sys/linux"
	"storebench/internal/sys/volume"
)

// CleanResult is a scratch directory that Clean found.
type CleanResult struct {
	Path, RunID string
	Err         error // why it remains; nil if it was removed
}

// Clean removes the unlocked scratch directories in dir, or dir itself if it is one. Root also
// removes those of other users. If before is not nil, it is called ahead of each removal. The
// error covers the directories that remain, except those marked as kept or owned by others.
func Clean(ctx context.Context, dir string, before func(volume.Leftover)) ([]CleanResult, error) {
	found, err := listLeftovers(ctx, dir)
	if err != nil {
		return nil, err
	}
	isRoot := os.Geteuid() == 0
	force := volume.ClearOptions{Foreign: isRoot, Kept: found.Named}
	var cleaned []CleanResult
	var failed error
	for _, old := range found.Leftovers {
		result := CleanResult{Path: old.Path, RunID: old.Marker.RunID}
		ofOtherUser := old.Foreign && !force.Foreign
		runUnknown := old.Marker.RunID == ""
		notOurs := ofOtherUser || runUnknown
		mayBeLocked := old.Locked || old.Lockless
		mayBeInUse := mayBeLocked && !old.Dead
		kept := old.Marker.Keep && !force.Kept
		if notOurs || mayBeInUse || kept {
			result.Err = errors.New(KeptReason(old))
		} else {
			if before != nil {
				before(old)
			}
			result.Err = removeScratch(ctx, old, force, worker.StallTimeout)
		}
		if result.Err != nil && !notOurs && !old.Marker.Keep {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", result.Path, result.Err))
		}
		cleaned = append(cleaned, result)
	}
	return cleaned, failed
}

// leftoverListing is the result of listTask.
type leftoverListing struct {
	Leftovers []volume.Leftover
	Named     bool // the directory is itself the scratch directory
}

// listLeftovers finds, through a worker, the scratch directories that other runs have left in dir.
func listLeftovers(ctx context.Context, dir string) (leftoverListing, error) {
	found, err := listTask.Call(ctx, "the volume of "+dir, dir, worker.Timeouts{Idle: worker.StallTimeout})
	if errors.Is(err, worker.ErrTimeout) {
		return found, fmt.Errorf("list leftovers: %w: the volume is hung; check `dmesg -T`", err)
	}
	return found, worker.RestoreUsage(err)
}

// listTask lists the scratch directories in dir, or dir itself if it is one.
var listTask = worker.Define("list-leftovers", sendLeftovers)

func sendLeftovers(ctx context.Context, dir string, out worker.Out[leftoverListing]) error {
	if err := volume.CheckTarget(dir); err != nil && !worker.IsFull(err) { // removal needs no free space
		return err
	}
	path, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if volume.IsScratchName(path) {
		siblings, _ := scanLeftovers(ctx, filepath.Dir(path)) // an unreadable parent means that dir is another user's
		for _, l := range siblings {
			if filepath.Base(l.Path) == filepath.Base(path) {
				out.Send(leftoverListing{Leftovers: []volume.Leftover{l}, Named: true})
				return nil
			}
		}
	}
	found, err := scanLeftovers(ctx, path)
	out.Send(leftoverListing{Leftovers: found})
	return err
}

// lockTimeout bounds the wait for the lock on a directory, which a run holds only while it
// starts. It is short so that the wait is not mistaken for a hang.
const lockTimeout = 2 * time.Second

// scanLeftovers lists the scratch directories in dir. It touches the volume: call it only in a worker.
func scanLeftovers(ctx context.Context, dir string) ([]volume.Leftover, error) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	return volume.Leftovers(ctx, dir)
}

// removeScratch removes a scratch directory through a worker. It waits up to timeout for its lock.
func removeScratch(ctx context.Context, old volume.Leftover, force volume.ClearOptions, timeout time.Duration) error {
	const margin = 200 * time.Millisecond // for the worker to report that it did not get the lock
	in := removeInput{Path: old.Path, Force: force, LockTimeout: timeout - margin}
	_, err := removeTask.Call(ctx, "clear", in, worker.Timeouts{Total: timeout})
	if err != nil && old.Locked {
		return errors.New(KeptReason(old))
	}
	return err
}

// removeInput is the input of removeTask.
type removeInput struct {
	Path        string
	Force       volume.ClearOptions
	LockTimeout time.Duration
}

// removeTask locks and removes one scratch directory.
var removeTask = worker.Define("remove-leftover", clearScratch)

func clearScratch(ctx context.Context, in removeInput, _ worker.Out[worker.None]) error {
	ctx, cancel := context.WithTimeout(ctx, in.LockTimeout)
	defer cancel()
	err := volume.Clear(ctx, in.Path, in.Force)
	if _, statErr := os.Lstat(in.Path); errors.Is(statErr, fs.ErrNotExist) {
		linux.Host.RemoveMemoryGroups(filepath.Base(in.Path))
		return nil // the run of another volume may have removed it first
	}
	return err
}

// removeOwnScratch removes the calling worker's scratch directory once the other processes of its run
// have released it. It waits for an hour: a volume that ever recovers has done so by then.
func removeOwnScratch(scratch *volume.Scratch) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	err := scratch.Remove(ctx)
	linux.Host.RemoveMemoryGroups(filepath.Base(scratch.Path))
	return err
}

// cleanCommand returns the command that cleans a directory of this machine.
func cleanCommand(dir string) string { return CleanAddress{}.command(dir) }

// RemovedMessage returns the message for a leftover that was removed.
func RemovedMessage(old volume.Leftover) string {
	return fmt.Sprintf("removed %s, left behind by run %s, started %s",
		old.Path, old.Marker.RunID, old.Marker.Started.Format(time.RFC3339))
}

// KeptReason explains why a leftover is not removed, and what the user can do.
func KeptReason(old volume.Leftover) string {
	switch {
	case old.Foreign && old.Locked:
		return fmt.Sprintf("a run by user %d is in progress there, and the two runs affect each other's results",
			old.Owner)
	case old.Foreign && old.Marker.RunID == "":
		return fmt.Sprintf("it belongs to user %d; only that user or root can check whether it is in use "+
			"by a run that would affect this one", old.Owner)
	case old.Foreign:
		return fmt.Sprintf("it belongs to user %d: run %s as that user or as root", old.Owner, cleanCommand(old.Path))
	case old.Locked && old.Dead:
		return fmt.Sprintf("run %s (process %d) has ended, but one of its workers is still blocked on I/O "+
			"and holds the lock until the volume responds", old.Marker.RunID, old.Marker.PID)
	case old.Locked:
		return fmt.Sprintf("it is locked by run %s (process %d): wait for that run to end; if it has ended, "+
			"one of its workers is blocked in the kernel and holds the lock until the volume responds",
			old.Marker.RunID, old.Marker.PID)
	case old.Marker.Keep:
		return "it is marked to be kept; remove it with: " + cleanCommand(old.Path)
	}
	return fmt.Sprintf("this file system has no reliable locks, so run %s (process %d) may still be alive: "+
		"if it is not, remove the directory", old.Marker.RunID, old.Marker.PID)
}
