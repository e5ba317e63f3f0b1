<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="5" errors="1" skipped="1">
	<testsuite name="fsync: writes of 2,300 B, 1 writer" tests="3" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCOMPLETE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="Longest flush (fdatasync), 1 at once" classname="storebench.small.fsync" time="3.000"></testcase>
		<testcase name="fsync" classname="storebench.small.fsync" time="3.000"></testcase>
		<testcase name="Flush (fdatasync), p99" classname="storebench.small.fsync" time="3.000"></testcase>
	</testsuite>
	<testsuite name="skipped" tests="1" failures="0" errors="0" id="0" package="storebench" skipped="1" time="" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCOMPLETE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="term-vote.election max &lt; 4s" classname="storebench.small" time="0">
			<skipped message="its step was skipped"></skipped>
		</testcase>
	</testsuite>
	<testsuite name="the whole run" tests="1" failures="0" errors="1" id="0" package="storebench" time="" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCOMPLETE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="all thresholds were evaluated" classname="storebench.small" time="0">
			<error message="Nothing failed, but skipped steps leave the volume unqualified." type="incomplete"></error>
		</testcase>
	</testsuite>
</testsuites>
