<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="4" errors="1" skipped="1">
	<testsuite name="failover" tests="1" failures="0" errors="1" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="election under load, max" classname="storebench.small.failover" time="3.000">
			<error message="observed 5.00 s, threshold &lt; 4 s, cause CPU" type="inconclusive"><![CDATA[election under load, max
Threshold: election.max < 4s
Result: 5.00 s, measured for 3 s
Reason: above the threshold in 3 of 3 rounds; stalled 91% of the time: 0.9 s at 12:00:08.0 UTC, 0.9 s at 12:00:04.0 UTC, 0.9 s at 12:00:00.0 UTC; the cause may be CPU contention on the host, not the volume
Cause: CPU contention: tasks waited for a CPU 40% of the time; CPU steal time was 40%; the CPUs were 99% busy
Impact: An election that takes over 4 s times out and restarts.
Fix: rerun on an idle machine, or with more CPUs
]]></error>
		</testcase>
	</testsuite>
	<testsuite name="fsync" tests="3" failures="0" errors="0" id="1" package="storebench" skipped="1" time="0.100" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="fsync, max" classname="storebench.small.fsync" time="0.100">
			<system-out><![CDATA[observed 0.80 ms, threshold < 2000 ms]]></system-out>
		</testcase>
		<testcase name="fsync, rate" classname="storebench.small.fsync" time="0.100">
			<system-out><![CDATA[observed 600/s, threshold > 500/s]]></system-out>
		</testcase>
		<testcase name="fsync, p99 (warn level)" classname="storebench.small.fsync" time="0.100">
			<skipped message="undecided: observed 0.73 ms, threshold &lt; 10 ms" type="warn"><![CDATA[fsync, p99
Threshold: fsync.p99 < 10ms
Result: 0.73 ms, measured for 0.1 s
Reason: not enough data: p99 needs 100 samples, got 60
Impact: Every vote and snapshot waits for slow fsyncs.
Fix: use a longer --duration
Basis: A rule of thumb for any Raft log.
]]></skipped>
		</testcase>
	</testsuite>
</testsuites>
