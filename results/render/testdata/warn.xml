<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="4">
	<testsuite name="election-storm: 2,000 Raft groups, each a voter, 4,096 I/O slots" tests="1" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="WARN"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Election storm of 2,000 Raft groups" classname="storebench.small.election-storm" time="3.000"></testcase>
	</testsuite>
	<testsuite name="fsync: writes of 2,300 B, 1 writer" tests="3" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="WARN"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Longest flush (fdatasync), 1 at once" classname="storebench.small.fsync" time="3.000"></testcase>
		<testcase name="fsync" classname="storebench.small.fsync" time="3.000"></testcase>
		<testcase name="Flush (fdatasync), p99" classname="storebench.small.fsync" time="3.000">
			<system-out><![CDATA[WARN Flush (fdatasync), p99
Threshold: fsync.fdatasync p99 < 10ms
Step: fsync: writes of 2,300 B, 1 writer
Result: 25.0 ms (95% CI ≥ 13.0 ms), measured for 3 s
Reason: above the threshold
Cause: cause unknown: tasks waited for I/O 0% of the time (PSI); the wait is not in a block device
Impact: A rule of thumb for any Raft log.
Fix: run it again with a longer --duration, and inspect the rounds with --verbose
]]></system-out>
		</testcase>
	</testsuite>
</testsuites>
