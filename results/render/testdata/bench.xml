<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="1">
	<testsuite name="the whole run" tests="1" failures="0" errors="0" id="0" package="storebench" time="0.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="PASS"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="every cell was measured" classname="storebench.small" time="0.000"></testcase>
	</testsuite>
</testsuites>
