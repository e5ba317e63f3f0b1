<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="4" failures="2">
	<testsuite name="election-storm: 2,000 Raft groups, each a voter, 6 I/O slots" tests="1" failures="1" errors="0" id="0" package="storebench" time="4.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL 1.25× short on small/3"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Election storm of 2,000 Raft groups" classname="storebench.small.election-storm" time="4.000">
			<failure message="observed over 4.00 s, limit max &lt; 4 s, cause slots" type="fail"><![CDATA[Election storm of 2,000 Raft groups
limit: term-vote.election max < 4s
at: election-storm: 2,000 Raft groups, each a voter, 6 I/O slots
observed: over 4.00 s, in 4 s of measuring
reason: over the limit in the worst of 1 round; 1,300 operations did not finish, which counts against the limit; stalled 100 % of the time: 4.0 s at 12:00:00.0 UTC
cause: slots: 98 % of the operations' time was spent waiting for one of 6 slots, the longest wait took 3.87 s; 1294 operations were still waiting for a slot when the round was stopped
for NATS: A group that is not done within 4 s stands for election again.
to do: give the server more I/O slots: max_concurrent_io, or a nats-server from 2.12.14 or 2.14.4 on, whose default is 4,096; or put fewer Raft groups on this volume
]]></failure>
		</testcase>
	</testsuite>
	<testsuite name="fsync: writes of 2,300 B, 1 writer" tests="3" failures="1" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL 1.25× short on small/3"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Longest flush (fdatasync), 1 at once" classname="storebench.small.fsync" time="3.000"></testcase>
		<testcase name="fsync.fdatasync rate &gt; 500/s" classname="storebench.small.fsync" time="3.000">
			<failure message="observed 400/s [400/s], limit rate &gt; 500/s, cause device" type="fail"><![CDATA[fsync.fdatasync rate > 500/s
limit: fsync.fdatasync rate > 500/s
at: fsync: writes of 2,300 B, 1 writer
observed: 400/s [400/s], in 3 s of measuring
reason: under the limit
cause: device: nvme1n1 was 98 % busy; a flush took 30 ms on average; a write took 2 ms on average
for NATS: The workload's own rate.
to do: take a volume whose device flushes faster (more provisioned IOPS, a local disk, a cache that survives a power cut), or put fewer streams and Raft groups on it
]]></failure>
		</testcase>
		<testcase name="Flush (fdatasync), p99" classname="storebench.small.fsync" time="3.000">
			<system-out><![CDATA[WARN Flush (fdatasync), p99
limit: fsync.fdatasync p99 < 10ms
at: fsync: writes of 2,300 B, 1 writer
observed: 45.0 ms [≥ 37.5 ms], in 3 s of measuring
reason: over the limit
cause: device: nvme1n1 was 98 % busy; a flush took 30 ms on average; a write took 2 ms on average
for NATS: A rule of thumb for any Raft log.
to do: take a volume whose device flushes faster (more provisioned IOPS, a local disk, a cache that survives a power cut), or put fewer streams and Raft groups on it
]]></system-out>
		</testcase>
	</testsuite>
</testsuites>
