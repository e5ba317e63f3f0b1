<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="7" errors="1">
	<testsuite name="failover" tests="1" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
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
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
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
	<testsuite name="odd" tests="2" failures="0" errors="0" id="2" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="directory fsync, rate (warn level)" classname="storebench.small.odd" time="1.000">
			<system-out><![CDATA[WARN directory fsync, rate
Threshold: dir_sync.rate > 1/s
Result: 0/s, measured for 1 s
Reason: below the threshold
Cause: device: neither PSI nor block device statistics are available
Impact: No impact.
Fix: use a volume with at least 611 IOPS and 6.69 MB/s, or lower the message rate or size
]]></system-out>
		</testcase>
		<testcase name="state file size (warn level)" classname="storebench.small.odd" time="3.000">
			<system-out><![CDATA[WARN state file size
Threshold: state_size < 1KiB
Result: 4194304 TiB, measured for 3 s
Reason: above the threshold in 1 of 3 rounds
Cause: unknown: neither PSI nor block device statistics are available
Impact: No impact.
Fix: look for other load on the machine and the volume (top, iostat -x); if there is none, use a faster volume
]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="overall" tests="1" failures="0" errors="1" id="3" package="storebench" time="0.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="vote write, p99.9" classname="storebench.small.overall" time="0.000">
			<error message="no data: no round measured this metric, threshold &lt; 1000 ms" type="inconclusive"><![CDATA[vote write, p99.9
Threshold: vote_write.p99.9 < 1s
Reason: no data: no round measured this metric
Impact: No impact.
Fix: see why its step did not finish, with --verbose
]]></error>
		</testcase>
	</testsuite>
</testsuites>
