<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="5" errors="4">
	<testsuite name="fsync: writes of 2,300 B, 1 writer" tests="4" failures="0" errors="3" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="The run was interrupted" classname="storebench.small.fsync" time="0.000">
			<error message="interrupted after 12s: the user ended the run" type="inconclusive"><![CDATA[The run was interrupted
at: fsync
reason: interrupted after 12s: the user ended the run
for NATS: what was measured before is kept
to do: run it again and let it end
]]></error>
		</testcase>
		<testcase name="Longest flush (fdatasync), 1 at once" classname="storebench.small.fsync" time="1.000">
			<error message="observed 800 µs, limit max &lt; 2 s" type="inconclusive"><![CDATA[Longest flush (fdatasync), 1 at once
limit: fsync.fdatasync max < 2s
at: fsync: writes of 2,300 B, 1 writer
observed: 800 µs, in 1 s of measuring
reason: met, but measured in only 1 of 3 rounds; the first round was cold
for NATS: A flush that hangs holds all who wait for its lock.
to do: run it again; if it stays inconclusive, remove what the reason names
]]></error>
		</testcase>
		<testcase name="fsync.fdatasync rate &gt; 500/s" classname="storebench.small.fsync" time="1.000">
			<error message="observed 60/s [≥ 0/s], limit rate &gt; 500/s" type="inconclusive"><![CDATA[fsync.fdatasync rate > 500/s
limit: fsync.fdatasync rate > 500/s
at: fsync: writes of 2,300 B, 1 writer
observed: 60/s [≥ 0/s], in 1 s of measuring
reason: not enough data: the limit lies within the 95 % CI over 1 round; the first round was cold; a longer --duration may decide it
for NATS: The workload's own rate.
to do: run it again with a longer --duration on a quiet machine
]]></error>
		</testcase>
		<testcase name="Flush (fdatasync), p99" classname="storebench.small.fsync" time="1.000">
			<system-out><![CDATA[WARN Flush (fdatasync), p99
limit: fsync.fdatasync p99 < 10ms
at: fsync: writes of 2,300 B, 1 writer
observed: 726 µs [≥ 500 µs], in 1 s of measuring
reason: not enough data: 0.00 % of the operations were over the limit (95 % CI 0.00 to 5.96 %), the limit allows 1.00 %; the data is worth 60 independent operations; the first round was cold; a longer --duration may decide it
for NATS: A rule of thumb for any Raft log.
to do: run it again with a longer --duration on a quiet machine
]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="election-storm: 2,000 Raft groups, each a voter, 4,096 I/O slots" tests="1" failures="0" errors="1" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Election storm of 2,000 Raft groups" classname="storebench.small.election-storm" time="3.000">
			<error message="observed 5.00 s, limit max &lt; 4 s, cause CPU" type="inconclusive"><![CDATA[Election storm of 2,000 Raft groups
limit: term-vote.election max < 4s
at: election-storm: 2,000 Raft groups, each a voter, 4,096 I/O slots
observed: 5.00 s, in 3 s of measuring
reason: over the limit in the worst of 3 rounds; stalled 91 % of the time: 0.9 s at 12:00:08.0 UTC, 0.9 s at 12:00:04.0 UTC, 0.9 s at 12:00:00.0 UTC; this machine was short of CPU, so this run cannot say whether the volume or the CPU is the cause: run it again on a quiet machine
cause: CPU: this machine was short of CPU 40 % of the time; the hypervisor took 40 % of the CPU time
for NATS: A group that is not done within 4 s stands for election again.
to do: run it again on a quiet machine, or with a higher CPU limit
]]></error>
		</testcase>
	</testsuite>
</testsuites>
