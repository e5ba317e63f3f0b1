<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="6" errors="1" failures="2">
	<testsuite name="the whole run" tests="1" failures="1" errors="0" id="0" package="storebench" time="0.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="The volume does not persist data" classname="storebench.small" time="0.000">
			<failure message="the mount option nobarrier turns flushing off, cause file system" type="fail"><![CDATA[The volume does not persist data
Step: the whole run
Reason: the mount option nobarrier turns flushing off
Cause: file system: the mount option nobarrier turns flushing off
Impact: acknowledged messages, votes and terms are lost on power loss or reboot
Fix: use a persistent volume, or remove the mount option that disables durability
]]></failure>
		</testcase>
	</testsuite>
	<testsuite name="election-storm: 2,000 Raft groups, each a voter, 4,096 I/O slots" tests="2" failures="1" errors="1" id="0" package="storebench" time="0.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="I/O hang" classname="storebench.small.election-storm" time="0.000">
			<failure message="stalled after 9s: no answer from process 4711, which is blocked in the kernel and was left behind, cause device" type="fail"><![CDATA[I/O hang
Step: election-storm
Reason: stalled after 9s: no answer from process 4711, which is blocked in the kernel and was left behind
Cause: device: no answer from process 4711, which is blocked in the kernel and was left behind
Impact: a server on this volume hangs: publishes are not acknowledged, and its Raft groups lose their leaders
Fix: find out why I/O hung: check the kernel log (dmesg) and the storage behind the volume
]]></failure>
		</testcase>
		<testcase name="Election storm of 2,000 Raft groups" classname="storebench.small.election-storm" time="0.000">
			<error message="no data: no round of this step was measured, threshold max &lt; 4 s" type="inconclusive"><![CDATA[Election storm of 2,000 Raft groups
Threshold: term-vote.election max < 4s
Step: election-storm: 2,000 Raft groups, each a voter, 4,096 I/O slots
Reason: no data: no round of this step was measured
Impact: A group that is not done within 4 s stands for election again.
Fix: run it again; if it stays inconclusive, see the reasons with --verbose
]]></error>
		</testcase>
	</testsuite>
	<testsuite name="fsync: writes of 2,300 B, 1 writer" tests="3" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="FAIL"></property>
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
</testsuites>
