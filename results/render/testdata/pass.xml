<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="12">
	<testsuite name="failover" tests="1" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="PASS"></property>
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
	<testsuite name="fsync" tests="4" failures="0" errors="0" id="1" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="PASS"></property>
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
		<testcase name="fsync, p50" classname="storebench.small.fsync" time="3.000">
			<system-out><![CDATA[observed 0.50 ms, threshold < 150 ms]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="rest" tests="5" failures="0" errors="0" id="2" package="storebench" time="24.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="PASS"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="workload backlog, sustained" classname="storebench.small.rest" time="24.000">
			<system-out><![CDATA[observed 0 s, threshold < 0.25 s]]></system-out>
		</testcase>
		<testcase name="share of IOPS" classname="storebench.small.rest" time="24.000">
			<system-out><![CDATA[observed 0.4%, threshold < 150%]]></system-out>
		</testcase>
		<testcase name="I/O stall, max" classname="storebench.small.rest" time="24.000">
			<system-out><![CDATA[observed 0.001 s, threshold < 2 s]]></system-out>
		</testcase>
		<testcase name="block write, max" classname="storebench.small.rest" time="24.000">
			<system-out><![CDATA[observed 1.00 ms, threshold < 2500 ms]]></system-out>
		</testcase>
		<testcase name="WriteFullState during sync, max" classname="storebench.small.rest" time="24.000">
			<system-out><![CDATA[observed 1.00 ms, threshold < 4000 ms]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="throughput" tests="2" failures="0" errors="0" id="3" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="PASS"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="share of throughput" classname="storebench.small.throughput" time="3.000">
			<system-out><![CDATA[observed 0.93%, threshold < 80%]]></system-out>
		</testcase>
		<testcase name="worst wait behind writeback" classname="storebench.small.throughput" time="3.000">
			<system-out><![CDATA[observed 0.35 s, threshold < 4 s]]></system-out>
		</testcase>
	</testsuite>
</testsuites>
