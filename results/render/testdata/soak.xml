<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="2">
	<testsuite name="fsync: writes of 2,300 B, 1 writer" tests="2" failures="0" errors="0" id="0" package="storebench" time="30.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="WARN"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="The volume got slower" classname="storebench.small.fsync" time="0.000">
			<system-out><![CDATA[WARN The volume got slower
Step: fsync: writes of 2,300 B, 1 writer
Result: 12.0 ms
Reason: fdatasync of fsync took 0.5 ms until 12:19:30 UTC, 19m31s into the run, and 12 ms from then on (medians); by then the device had read and written 929 MiB in 29,237 operations: the size of the burst credit, if that is what ended
Cause: cause unknown: tasks waited for I/O 0% of the time (PSI); the wait is not in a block device
Impact: a server runs for longer than this: what counts for it is the time after the change
Fix: use a volume whose baseline performance is sufficient without burst credits
]]></system-out>
		</testcase>
		<testcase name="Longest flush (fdatasync), 1 at once" classname="storebench.small.fsync" time="30.000"></testcase>
	</testsuite>
</testsuites>
