<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench" tests="4" failures="2">
	<testsuite name="failover" tests="1" failures="1" errors="0" id="0" package="storebench" time="4.000">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Raft election max" classname="storebench.failover" time="4.000">
			<failure message="Raft election max: &gt; 4.00 s (threshold &lt; 4 s); 1,300 operations did not finish. Operations queued for the I/O semaphore: a semaphore of size 6 caused 98% of the latency." type="failed"><![CDATA[Cause: Raft election max: > 4.00 s (threshold < 4 s); 1,300 operations did not finish. Operations queued for the I/O semaphore: a semaphore of size 6 caused 98% of the latency.
Impact: After a server fails, its streams and consumers stay without a leader for longer.
Fix: Raise max_concurrent_io, which nats-server 2.12.14, 2.14.4 and later have with a default of 4096.
Observed: a semaphore of size 6 caused 98% of the latency
Threshold: election.max < 4s
]]></failure>
		</testcase>
	</testsuite>
	<testsuite name="fsync" tests="3" failures="1" errors="0" id="1" package="storebench" time="3.000">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="fsync max" classname="storebench.fsync" time="3.000">
			<system-out><![CDATA[45.0 ms (threshold < 2,000 ms)]]></system-out>
		</testcase>
		<testcase name="fsync.rate" classname="storebench.fsync" time="3.000">
			<failure message="fsync.rate: 400/s (threshold &gt; 500/s)." type="failed"><![CDATA[Cause: fsync.rate: 400/s (threshold > 500/s).
Impact: Elections and snapshots wait for fsyncs, so failovers are slow.
Fix: Use a volume with 611 IOPS and an fsync.rate above 500/s.
Observed: tasks waited for I/O 55% of the time; nvme1n1 was 98% busy, and took 2.00 ms per write, 0 ms per read and 30.0 ms per flush
Threshold: fsync.rate > 500/s
]]></failure>
		</testcase>
		<testcase name="fsync p99 (warning)" classname="storebench.fsync" time="3.000">
			<system-out><![CDATA[WARN fsync p99: 45.0 ms (threshold < 10 ms); the median is 30.0 ms.
Cause: fsync p99: 45.0 ms (threshold < 10 ms); the median is 30.0 ms.
Impact: Elections and snapshots wait for fsyncs, so failovers are slow.
Fix: Use a volume with 611 IOPS, an fsync.rate above 500/s and an fsync p99 under 10 ms.
Observed: tasks waited for I/O 55% of the time; nvme1n1 was 98% busy, and took 2.00 ms per write, 0 ms per read and 30.0 ms per flush
Threshold: fsync.p99 < 10ms
Basis: A rule of thumb for any Raft log.
]]></system-out>
		</testcase>
	</testsuite>
</testsuites>
