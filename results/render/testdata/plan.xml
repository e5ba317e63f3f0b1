<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="3" failures="1">
	<testsuite name="block-write rate=6170" tests="1" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Messages a second" classname="storebench.small.block-write.rate=6170" time="0.000"></testcase>
	</testsuite>
	<testsuite name="the whole run" tests="1" failures="0" errors="0" id="0" package="storebench" time="0.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Streams written to at once" classname="storebench.small" time="0.000"></testcase>
	</testsuite>
	<testsuite name="election-storm groups=1190" tests="1" failures="1" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Raft groups" classname="storebench.small.election-storm.groups=1190" time="0.000">
			<failure message="observed 1,090, threshold value &gt;= 2,000, cause device" type="fail"><![CDATA[Raft groups
Step: election-storm groups=1190
Result: 1,090 (95% CI 1,090 to 1,190)
Reason: at 1,190 groups: Election storm of 1,190 Raft groups: 4.17 s, limit < 4 s
Cause: device: nvme1n1 was at 98% utilization; mean device flush latency 30 ms; mean device write latency 2 ms
Impact: Groups stand for election again.
Fix: use a volume with lower fsync latency (more provisioned IOPS, or a local SSD), or put fewer streams and consumers on it
]]></failure>
		</testcase>
	</testsuite>
</testsuites>
