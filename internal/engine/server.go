package engine

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/nats/config"
	"storebench/internal/nats/natsfs"
	"storebench/profiles"
)

// Server is an installed nats-server. The zero value is the embedded one.
type Server struct {
	Program string // path of the binary
	Version string
	// PicksSuccessor is set if a leader that steps down ignores the preferred successor.
	PicksSuccessor bool
	// NoRaftz is set if it lacks the /raftz endpoint.
	NoRaftz bool
	// FixedSemaphore is the size of its I/O semaphore if it lacks max_concurrent_io, or 0.
	FixedSemaphore int
}

// NewServer describes the nats-server binary at program, on a machine with the given CPUs.
func NewServer(program, version string, cpus int) (s Server, err error) {
	s = Server{Program: program, Version: version, PicksSuccessor: !natsfs.HasPreferredLeader(version), NoRaftz: !natsfs.HasRaftz(version)}
	if !natsfs.HasMaxConcurrentIO(version) {
		if s.FixedSemaphore, _, err = natsfs.DefaultSemaphoreSize(version, cpus); err != nil {
			return s, cmderr.AsUsage(err)
		}
	}
	return s, nil
}

// ServerSettings describe the user's nats-server. Empty fields are unknown.
type ServerSettings struct {
	Config     *config.Config
	ConfigFile string
	// These take precedence over Config.
	Version, Semaphores string // Semaphores is a comma-separated list
	Cipher, Compression string
	Sync                string // default, always or a duration
}

// ApplyServer sets the request's workload, overrides and I/O semaphore sizes from s. It returns a
// usage error if the server version is invalid or does not support the configuration.
func (req *Request) ApplyServer(s ServerSettings) error {
	w := &req.Profile.Workload
	if c := s.Config; c != nil {
		w.Cipher, w.Sync = string(c.Cipher), "default"
		if c.SyncAlways {
			w.Sync = "always"
		}
		w.SyncInterval = profiles.Duration(c.SyncInterval)
	}
	if interval, err := time.ParseDuration(s.Sync); err == nil {
		w.SyncInterval, s.Sync = profiles.Duration(interval), "default"
	} else if s.Sync != "" {
		w.SyncInterval = 0
	}
	override := func(parameter, value string, field *string) {
		if value != "" {
			*field = value
			req.Set = append(req.Set, Override{Parameter: parameter, Value: value})
		}
	}
	override("cipher", s.Cipher, &w.Cipher)
	override("compression", s.Compression, &w.Compression)
	override("sync", s.Sync, &w.Sync)
	req.ServerVersion = cmp.Or(s.Version, req.Server.Version)
	if req.ServerVersion != "" {
		w.FsyncPerMessage = w.Sync == "always" && !natsfs.BatchesFsyncs(req.ServerVersion)
	}
	if w.SyncPeriod() == profiles.DefaultSyncInterval {
		w.SyncInterval = 0
	}
	return req.chooseSemaphores(s)
}

// hasFixedSemaphore reports whether the user's version of nats-server lacks max_concurrent_io.
func (req *Request) hasFixedSemaphore() bool {
	return req.ServerVersion != "" && !natsfs.HasMaxConcurrentIO(req.ServerVersion)
}

// chooseSemaphores takes the I/O semaphore sizes from the most specific source.
func (req *Request) chooseSemaphores(s ServerSettings) error {
	configured := s.Config != nil && s.Config.MaxConcurrentIO > 0
	switch {
	case s.Semaphores != "":
		req.Semaphores, req.SemaphoreSource = strings.Split(s.Semaphores, ","), "--io-semaphore"
	case configured && req.hasFixedSemaphore():
		return cmderr.Usagef("%s sets max_concurrent_io, which nats-server %s does not support: specify the version that uses this file (2.12.14, 2.14.4, 2.15 or newer), or omit the file", s.ConfigFile, req.ServerVersion)
	case configured:
		req.Semaphores, req.SemaphoreSource = []string{strconv.Itoa(s.Config.MaxConcurrentIO)}, "max_concurrent_io of "+s.ConfigFile
	case s.Version != "":
		return req.useDefaultSemaphore("--server-version")
	case req.Server.Program != "":
		return req.useDefaultSemaphore("--nats-server")
	case req.Profile.Workload.Semaphore > 0:
		req.SemaphoreSource = "from the profile; see --server-version"
	default:
		req.SemaphoreSource = "current default; see --server-version"
	}
	return nil
}

// useDefaultSemaphore selects the default size of req.ServerVersion, which flag named.
func (req *Request) useDefaultSemaphore(flag string) error {
	size, note, err := natsfs.DefaultSemaphoreSize(req.ServerVersion, req.CPUs)
	if err != nil {
		return cmderr.Usagef("%s: %w", flag, err)
	}
	req.Semaphores = []string{strconv.Itoa(size)}
	req.SemaphoreSource = "default of nats-server " + req.ServerVersion + ", from " + flag
	if note != "" {
		req.SemaphoreSource += "; " + note
	}
	return nil
}
