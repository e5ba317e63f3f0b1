//go:build linux

package main

import (
	"strings"

	"github.com/spf13/cobra"

	"storebench/results"
)

// anyVerdict is accepted where the real cluster sustained the workload. Such a case shows how
// conservative check is.
var anyVerdict = []results.Status{results.Pass, results.Warn, results.Fail}

// recordedCase returns the case for a volume and a workload on which three real servers were run, for
// 130 s and a failover (see clusterResult.sustains). outcome describes how they failed, if they did.
func recordedCase(faults []string, flags, outcome string) verdictCase {
	c := verdictCase{volume: faulty(faults...), args: strings.Fields(flags), want: warnOrFail}
	if outcome == "" {
		outcome, c.want = "sustained", anyVerdict
	}
	c.name = strings.TrimSpace(strings.Join(faults, ", ")+" "+flags) + " (real: " + outcome + ")"
	return c
}

// recordedCases have one run of stock nats-server 2.15.3 each, with 4 streams.
var recordedCases = []verdictCase{
	recordedCase(gp3, "", ""),
	recordedCase([]string{"iops 500"}, "", ""),
	recordedCase([]string{"iops 150"}, "", "missed the failover"),
	recordedCase([]string{"bandwidth 12MB/s"}, "", ""),
	recordedCase([]string{"flush 40ms"}, "", ""),
	recordedCase([]string{"flush 5ms"}, "--sync always", "acks of 2.5 s"),
	recordedCase([]string{"iops 500"}, "--consumers 150", "acks of 2.1 s, missed the failover"),
	recordedCase([]string{"iops 500"}, "--consumers 300", "timeouts, missed the failover"),
	recordedCase([]string{"iops 100"}, "--rate 200 --consumers 8", ""),
	recordedCase([]string{"iops 50"}, "--rate 100 --consumers 4", "missed the failover"),
	recordedCase([]string{"iops 70"}, "--rate 500 --consumers 21", "missed the failover"),
	recordedCase([]string{"bandwidth 30MB/s"}, "--rate 250 --size 16KiB --consumers 4", "acks of 3.8 s"),
	recordedCase(gp3, "--rate 1000 --size 16KiB --consumers 4", "acks of 3.0 s in one of two runs"),
}

func newRecordedCmd(r *runner) *cobra.Command {
	return verdictsCommand(r, "recorded", "Run check on volumes and workloads with a recorded real cluster (root; 1 to 2 min per case)", recordedCases)
}
