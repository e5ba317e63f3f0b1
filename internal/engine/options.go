package engine

import (
	"time"

	"storebench/profiles"
	"storebench/results/compare"
)

// Options are how a person asks for a run.
type Options struct {
	Profile *profiles.Profile
	// Written is the profile before any flag changed it; nil where nobody asks whether one did.
	Written *profiles.Profile
	// Set overrides parameters of probes, in the order given.
	Set []Override
	// Slots are the values of max_concurrent_io that the user's servers have;
	// empty means that nothing is known of them.
	Slots []string
	// Judged is the version of the nats-server that the run speaks of; empty is the linked-in one's.
	Judged string
	// Only and Skip choose steps by globs over the step's or the probe's name.
	Only, Skip []string
	// Budget is how long the run may take; 0 is the profile's.
	Budget time.Duration
	// FailFast ends a check early once its verdict is fail whatever else is measured. Steady profiles
	// and runs that begin together have all of their rounds.
	FailFast bool
	// BesideLiveData keeps to a rate-capped set of steps.
	BesideLiveData bool
	// Precondition writes as much as the rounds may take before the first of
	// them. Its time is none of the budget's.
	Precondition bool
	// Bench puts a matrix of cells in the place of the profile's steps and
	// limits; nil for a check.
	Bench *Bench
	// Plan makes the workload of the profile larger until limits are not met, in the
	// place of a check. It needs a Budget. Search names the dimensions; all where it is empty.
	Plan   bool
	Search []string
	// Needs makes a run that counts what the workload asks of a disk, and judges no volume.
	Needs bool
	// Baseline is an earlier run that a check is held against; nil for none.
	Baseline *compare.Baseline
	// CPUs is how many processors nats-server would see here.
	CPUs int
	// Targets are directories on further volumes, for the second and the third
	// server of a Raft group; relative ones mean what they mean to the user.
	Targets []string
	// MemoryDir is where the servers of a Raft group stand that have no volume.
	// One in memory is looked for when it is empty.
	MemoryDir string
	// Server is what Raft groups are made of.
	Server Server
}

// Server is an installed nats-server; the zero value is the one linked in.
type Server struct {
	Program string // its file
	Version string
	// Chooses says that a leader that steps down chooses the next one by itself.
	Chooses bool
	// NoRaftz says that it has no endpoint /raftz.
	NoRaftz bool
	// Slots are its own, where it does not take max_concurrent_io; else 0.
	Slots int
}

// Override gives a parameter a value. With an empty Probe it goes to every
// probe that has such a parameter.
type Override struct{ Probe, Parameter, Value string }
