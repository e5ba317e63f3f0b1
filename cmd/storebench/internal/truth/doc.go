// Package truth holds the program to what is known: its verdicts to volumes with known
// faults (a table of them, of which each row must keep its verdict, its failing limits and
// its cause, and others that seeds draw), its checks of real Raft groups to what such groups do and leave behind, the
// knees of its benchmarks to what a volume does, what plan tells to real clusters,
// and the election storm of the probe term-vote
// to that of real servers.
//
// These experiments take minutes. scripts/accuracy.sh, raft-accuracy.sh, workload.sh and storm.sh run
// them for longer, for docs/accuracy.md.
package truth
