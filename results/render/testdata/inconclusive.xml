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
			<error message="interrupted after 12s: interrupted by the user" type="inconclusive"><![CDATA[The run was interrupted
Step: fsync
Reason: interrupted after 12s: interrupted by the user
Impact: the results are partial
Fix: rerun and let it finish
]]></error>
		</testcase>
		<testcase name="fsync, max" classname="storebench.small.fsync" time="0.100">
			<error message="observed 800 µs, threshold max &lt; 2 s" type="inconclusive"><![CDATA[fsync, max
Threshold: fsync.max < 2s
Step: fsync: writes of 2,300 B, 1 writer
Result: 800 µs, measured for 0.1 s
Reason: within the threshold, but measured in only 1 of 3 rounds; the first round was cold
Impact: A stalled fsync blocks every writer waiting for the lock.
Fix: rerun; if it stays inconclusive, see the reasons with --verbose
]]></error>
		</testcase>
		<testcase name="fsync" classname="storebench.small.fsync" time="0.100">
			<error message="observed 600/s, threshold rate &gt; 500/s" type="inconclusive"><![CDATA[fsync
Threshold: fsync.rate > 500/s
Step: fsync: writes of 2,300 B, 1 writer
Result: 600/s, measured for 0.1 s
Reason: within the threshold, but measured in only 1 of 3 rounds; the first round was cold
Impact: The workload requires this rate.
Fix: rerun; if it stays inconclusive, see the reasons with --verbose
]]></error>
		</testcase>
		<testcase name="fsync, p99 (warn level)" classname="storebench.small.fsync" time="0.100">
			<system-out><![CDATA[WARN fsync, p99
Threshold: fsync.p99 < 10ms
Step: fsync: writes of 2,300 B, 1 writer
Result: 726 µs, measured for 0.1 s
Reason: not enough data: p99 needs 100 samples, got 60; try a longer --duration; the first round was cold
Impact: A rule of thumb for any Raft log.
Fix: rerun with a longer --duration on an idle machine
]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="failover: 2,000 Raft groups as voters, I/O semaphore 4,096" tests="1" failures="0" errors="1" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="election under load, 2,000 Raft groups, max" classname="storebench.small.failover" time="3.000">
			<error message="observed 5.00 s, threshold max &lt; 4 s, cause CPU" type="inconclusive"><![CDATA[election under load, 2,000 Raft groups, max
Threshold: election.max < 4s
Step: failover: 2,000 Raft groups as voters, I/O semaphore 4,096
Result: 5.00 s, measured for 3 s
Reason: above the threshold in the worst of 3 rounds; stalled 91% of the time: 0.9 s at 12:00:08.0 UTC, 0.9 s at 12:00:04.0 UTC, 0.9 s at 12:00:00.0 UTC; the cause may be CPU contention on the host, not the volume: rerun on an idle machine
Cause: CPU contention: tasks waited for a CPU 40% of the time; CPU steal time was 40%; the CPUs were 99% busy
Impact: An election that takes over 4 s times out and restarts.
Fix: rerun on an idle machine, or with a higher CPU limit
]]></error>
		</testcase>
	</testsuite>
</testsuites>
