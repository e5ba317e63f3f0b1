//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"storebench/internal/testutil/cgrouptest"
	"storebench/internal/text/units"
)

// launchScript starts nats-server as an operator would, with a configuration file and an
// absolute store_dir. testcluster passes a pipe and ".", which would show in the logs.
// It first runs the script that configure has written for the server, if there is one.
const launchScript = `#!/bin/sh
store=$(pwd -P)
server=%q/$(basename "$store")
if [ -f "$server.sh" ]; then . "$server.sh"; fi
sed "s|store_dir: \".\"|store_dir: \"$store\"|; $edit" "$2" > "$server.conf"
exec %q -c "$server.conf"
`

// serverSettings are the settings that may differ between servers, and change when one restarts.
type serverSettings struct {
	memory     units.Size // the limit of its cgroup, which includes the page cache; 0 is none
	goMemLimit units.Size // 0 leaves GOMEMLIMIT unset
	// aging lets a client replace the values of a KV bucket as often in a minute as production does in hours. Without
	// garbage collection blocks stay loaded, and a short sync interval keeps the periodic compaction in step.
	aging bool
}

// agingSettings are those of a server whose KV buckets are being aged.
var agingSettings = serverSettings{memory: 6 << 30, goMemLimit: 4 << 30, aging: true}

// limitedTo returns a memory limit with a GOMEMLIMIT of 75% of it.
func limitedTo(memory units.Size) serverSettings {
	return serverSettings{memory: memory, goMemLimit: memory * 3 / 4}
}

func (s serverSettings) String() string {
	var parts []string
	for _, setting := range []struct {
		name  string
		value units.Size
	}{{"memory", s.memory}, {"GOMEMLIMIT", s.goMemLimit}} {
		if setting.value > 0 {
			parts = append(parts, fmt.Sprintf("%s %v", setting.name, setting.value))
		}
	}
	return strings.Join(parts, ", ")
}

// configure gives a server new settings from its next start on.
func (c *cluster) configure(server int, s serverSettings) error {
	var script []byte
	delete(c.memoryLimits, server)
	if s.memory > 0 {
		limit, err := cgrouptest.NewMemoryLimit(int64(s.memory))
		if err != nil {
			return err
		}
		c.closers = append(c.closers, limit)
		c.memoryLimits[server] = limit
		script = fmt.Appendf(script, "echo $$ > %q\n", filepath.Join(limit.Dir(), "cgroup.procs"))
	}
	if s.goMemLimit > 0 {
		script = fmt.Appendf(script, "export GOMEMLIMIT=%d\n", int64(s.goMemLimit))
	}
	if s.aging {
		script = append(script, "export GOGC=off\n"...)
		script = append(script, `edit='s|sync_interval: .*|sync_interval: "1s"|'`+"\n"...)
	}
	return os.WriteFile(filepath.Join(c.dir, serverName(server)+".sh"), script, 0o600)
}

// memoryUsage is the memory of a cgroup, in bytes.
type memoryUsage struct {
	Anonymous int64 `json:"anonymous"`
	Cache     int64 `json:"cache"`
}

// cgroupMemory returns the memory of a server that has a memory limit.
func (c *cluster) cgroupMemory(server int) (memoryUsage, error) {
	text, err := os.ReadFile(filepath.Join(c.memoryLimits[server].Dir(), "memory.stat"))
	if err != nil {
		return memoryUsage{}, err
	}
	var usage memoryUsage
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch key {
		case "rss", "anon": // in cgroup v1 and v2
			usage.Anonymous, err = strconv.ParseInt(value, 10, 64)
		case "cache", "file":
			usage.Cache, err = strconv.ParseInt(value, 10, 64)
		}
		if err != nil {
			return memoryUsage{}, err
		}
	}
	return usage, nil
}
