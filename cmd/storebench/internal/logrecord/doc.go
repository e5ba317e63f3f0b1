// Package logrecord records what three real nats-servers log while one of their
// volumes, or all, has a known fault, or while they lack something else. The recordings
// are what the diagnosis of storebench logs is held against; scripts/record-logs.sh
// asks for them. Other tables have everyday troubles, losses and noise with the right answers,
// and grade what logs, doctor and inspect say of them.
package logrecord
