package runner

// This file has the first exchange with another host, which shows whether that host can take part in a run.

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/nats/natsfs"
	"storebench/internal/results/system"
	"storebench/internal/sys/host"
	"storebench/internal/sys/reexec"
	"storebench/internal/sys/volume"
	"storebench/internal/text/cmderr"
)

// helloInput is the input of helloTask.
type helloInput struct {
	// Dir is a directory to look at, if any. JSON encodes bytes as base64, so no shell sees the path.
	Dir []byte
}

// hello is the first answer of another host. Every version of storebench must be able to read its Build.
type hello struct {
	Build string
	// Version is Build without a checksum, which differs between platforms.
	Version string
	Host    system.Host
	Dir     dirAccess
}

// dirAccess reports whether the user of a host can use a directory. Its zero value means yes.
type dirAccess struct {
	Problem string
	Owner   string // another user who owns the directory, if only permissions are in the way
}

var helloTask = worker.Define("hello", func(ctx context.Context, in helloInput, out worker.Out[hello]) error {
	reply := hello{Build: ownBuild(), Version: ownVersion(), Host: host.Describe()}
	if len(in.Dir) > 0 {
		// A volume that does not answer is left to the run, for which that is a finding.
		const patience = 5 * time.Second
		ctx := context.WithoutCancel(ctx) // the input has already ended
		reply.Dir, _ = accessTask.Call(ctx, "the volume", string(in.Dir), worker.Timeouts{Total: patience})
	}
	out.Send(reply)
	return nil
})

// accessTask finds the usual mistakes in a directory before the run, which would stop at the first host that has one.
// It writes nothing to a usable directory, because the run times the first write.
var accessTask = worker.Define("access", func(_ context.Context, dir string, out worker.Out[dirAccess]) error {
	if mayWriteIn(dir) {
		return nil
	}
	err := volume.CheckTarget(dir)
	if !errors.Is(err, volume.ErrUnusable) || worker.IsFull(err) {
		return nil
	}
	access := dirAccess{Problem: err.Error()}
	if errors.Is(err, os.ErrPermission) {
		access.Owner = otherOwner(dir)
	}
	out.Send(access)
	return nil
})

// problem returns why the host cannot take part, apart from its version. dir is the directory of the input.
func (h hello) problem(dir string) error {
	switch {
	case !h.Host.Qualifies():
		return notLinux(h.Host.OS)
	case h.Dir.Owner != "":
		return cmderr.Usagef("permission denied for %s: run as its owner, with --sudo=%s", dir, h.Dir.Owner)
	case h.Dir.Problem != "":
		return cmderr.Usagef("%s", h.Dir.Problem)
	}
	return nil
}

func notLinux(system string) error {
	return fmt.Errorf("the host runs %s, and a verdict needs Linux", system)
}

// ownVersion returns the version of this program, which does not tell two development builds apart.
func ownVersion() string {
	version := "devel"
	info, ok := debug.ReadBuildInfo()
	if ok && strings.HasPrefix(info.Main.Version, "v") {
		version = info.Main.Version
	}
	return withFork(version, natsfs.Fork())
}

// ownBuild identifies the code of this program.
var ownBuild = sync.OnceValue(func() string {
	info, _ := debug.ReadBuildInfo()
	return describeBuild(info, natsfs.Fork())
})

// describeBuild returns the version of a build, and any fork of nats-server, which that version does not cover.
func describeBuild(info *debug.BuildInfo, fork string) string {
	return withFork(versionOrChecksum(info), fork)
}

func withFork(version, fork string) string {
	if fork == "" {
		return version
	}
	return version + " with nats-server fork " + fork
}

// versionOrChecksum returns the version of this program, unless it was built without one or from changed files. The
// checksum of the binary then takes its place.
func versionOrChecksum(info *debug.BuildInfo) string {
	if info != nil && strings.HasPrefix(info.Main.Version, "v") && !strings.HasSuffix(info.Main.Version, "+dirty") {
		return info.Main.Version
	}
	checksum := sha256.New()
	path, _ := reexec.Path() // without its own binary, storebench cannot start a worker, and reports that
	if binary, err := os.Open(path); err == nil {
		defer binary.Close()
		_, _ = io.Copy(checksum, binary)
	}
	return fmt.Sprintf("devel (SHA-256 %.6x)", checksum.Sum(nil))
}
