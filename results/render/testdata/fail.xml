<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="4" failures="2">
	<testsuite name="failover" tests="1" failures="1" errors="0" id="0" package="storebench" time="4.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="election under load, max" classname="storebench.small.failover" time="4.000">
			<failure message="observed &gt; 4.00 s, threshold &lt; 4 s, cause io-semaphore" type="fail"><![CDATA[election under load, max
Threshold: election.max < 4s
Result: > 4.00 s, measured for 4 s
Reason: above the threshold; 1,300 operations did not finish, which counts against the threshold; stalled 100% of the time: 4.0 s at 12:00:00.0 UTC
Cause: I/O semaphore: 98% of the latency was spent waiting for a semaphore of 6, max wait 3870 ms; 1,294 operations were still waiting for it when the round timed out
Impact: An election that takes over 4 s times out and restarts.
Fix: raise max_concurrent_io (nats-server 2.12.14, 2.14.4 and later default to 4096), or put fewer Raft groups on this volume
]]></failure>
		</testcase>
	</testsuite>
	<testsuite name="fsync" tests="3" failures="1" errors="0" id="1" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="fsync, max" classname="storebench.small.fsync" time="3.000">
			<system-out><![CDATA[observed 45.0 ms, threshold < 2000 ms]]></system-out>
		</testcase>
		<testcase name="fsync, rate" classname="storebench.small.fsync" time="3.000">
			<failure message="observed 400/s, threshold &gt; 500/s, cause device" type="fail"><![CDATA[fsync, rate
Threshold: fsync.rate > 500/s
Result: 400/s, measured for 3 s
Reason: below the threshold in 3 of 3 rounds
Cause: device: nvme1n1 was at 98% utilization; mean device flush latency 30.0 ms; mean device write latency 2.00 ms; 4,000 write IOPS at 16 MB/s
Impact: The workload requires this rate.
Fix: use a volume with at least 611 IOPS and 6.69 MB/s, or lower the message rate or size
]]></failure>
		</testcase>
		<testcase name="fsync, p99 (warn level)" classname="storebench.small.fsync" time="3.000">
			<system-out><![CDATA[WARN fsync, p99
Threshold: fsync.p99 < 10ms
Result: 45.0 ms, measured for 3 s
Reason: above the threshold in 3 of 3 rounds
Cause: device: nvme1n1 was at 98% utilization; mean device flush latency 30.0 ms; mean device write latency 2.00 ms
Impact: Every vote and snapshot waits for slow fsyncs.
Fix: use a volume with lower fsync latency (more provisioned IOPS, or a local SSD), or put fewer streams and consumers on it
Basis: A rule of thumb for any Raft log.
]]></system-out>
		</testcase>
	</testsuite>
</testsuites>
