<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="10" failures="1">
	<testsuite name="failover" tests="1" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="election under load, max" classname="storebench.small.failover" time="3.000">
			<system-out><![CDATA[observed 0.35 s, threshold < 4 s]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="fsync" tests="3" failures="0" errors="0" id="1" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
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
			<system-out><![CDATA[observed 0.80 ms, threshold < 2000 ms]]></system-out>
		</testcase>
		<testcase name="fsync, rate" classname="storebench.small.fsync" time="3.000">
			<system-out><![CDATA[observed 1,000/s, threshold > 500/s]]></system-out>
		</testcase>
		<testcase name="fsync, p99 (warn level)" classname="storebench.small.fsync" time="3.000">
			<system-out><![CDATA[observed 0.80 ms, threshold < 10 ms]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="workload" tests="6" failures="1" errors="0" id="2" package="storebench" time="1.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="workload backlog, sustained (events)" classname="storebench.small.workload" time="1.000">
			<system-out><![CDATA[observed 0 s, threshold < 0.25 s]]></system-out>
		</testcase>
		<testcase name="workload backlog, sustained (jobs)" classname="storebench.small.workload" time="1.000">
			<failure message="observed 0.40 s, threshold &lt; 0.25 s, cause device" type="fail"><![CDATA[workload backlog, sustained (jobs)
Threshold: backlog < 250ms
Result: 0.40 s, measured for 1 s
Reason: above the threshold
Cause: device: nvme1n1 was at 98% utilization; mean device flush latency 30.0 ms; mean device write latency 2.00 ms; 4,000 write IOPS at 16 MB/s
Impact: Queues grow until publishers time out.
Fix: use a volume with more throughput (the model requires 859 IOPS and 218 MB/s, with a margin of 25%), or lower the message rate or size
]]></failure>
		</testcase>
		<testcase name="workload backlog, sustained (sessions)" classname="storebench.small.workload" time="1.000">
			<system-out><![CDATA[observed 0 s, threshold < 0.25 s]]></system-out>
		</testcase>
		<testcase name="block write, p99 (events) (warn level)" classname="storebench.small.workload" time="1.000">
			<system-out><![CDATA[observed 2.00 ms, threshold < 100 ms]]></system-out>
		</testcase>
		<testcase name="block write, p99 (jobs) (warn level)" classname="storebench.small.workload" time="1.000">
			<system-out><![CDATA[WARN block write, p99 (jobs)
Threshold: block_write.p99 < 100ms
Result: 450 ms, measured for 1 s
Reason: above the threshold
Cause: device: nvme1n1 was at 98% utilization; mean device flush latency 30.0 ms; mean device write latency 2.00 ms
Impact: Acks are slow.
Fix: use a volume with more throughput (the model requires 859 IOPS and 218 MB/s, with a margin of 25%), or lower the message rate or size
]]></system-out>
		</testcase>
		<testcase name="block write, p99 (sessions) (warn level)" classname="storebench.small.workload" time="1.000">
			<system-out><![CDATA[observed 4.00 ms, threshold < 100 ms]]></system-out>
		</testcase>
	</testsuite>
</testsuites>
