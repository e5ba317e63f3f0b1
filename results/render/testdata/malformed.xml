<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="7" errors="1">
	<testsuite name="failover: 2,000 Raft groups as voters, I/O semaphore 4,096" tests="1" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="election under load, 2,000 Raft groups, max" classname="storebench.small.failover" time="3.000"></testcase>
	</testsuite>
	<testsuite name="fsync: writes of 2,300 B, 1 writer" tests="3" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="fsync, max" classname="storebench.small.fsync" time="3.000"></testcase>
		<testcase name="fsync" classname="storebench.small.fsync" time="3.000"></testcase>
		<testcase name="fsync, p99 (warn level)" classname="storebench.small.fsync" time="3.000"></testcase>
	</testsuite>
	<testsuite name="odd size=8KiB" tests="2" failures="0" errors="0" id="0" package="storebench" time="3.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="odd_lost (warn level)" classname="storebench.small.odd.size=8KiB" time="1.000">
			<system-out><![CDATA[WARN odd_lost
Threshold: odd_lost.rate > 1/s
Step: odd size=8KiB
Result: 0/s, measured for 1 s
Reason: below the threshold
Cause: device: neither PSI nor block device statistics are available
Impact: No impact.
Fix: use a volume with more IOPS or throughput, or lower the message rate
]]></system-out>
		</testcase>
		<testcase name="odd_huge (warn level)" classname="storebench.small.odd.size=8KiB" time="3.000">
			<system-out><![CDATA[WARN odd_huge
Threshold: odd_huge < 1KiB
Step: odd size=8KiB
Result: 4194304 TiB, measured for 3 s
Reason: above the threshold in the worst of 3 rounds
Cause: cause unknown: neither PSI nor block device statistics are available
Impact: No impact.
Fix: rerun with a longer --duration, and see every measurement with --verbose
]]></system-out>
		</testcase>
	</testsuite>
	<testsuite name="overall" tests="1" failures="0" errors="1" id="0" package="storebench" time="0.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/�[31mred&#xA;and a second line"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="odd_missing, p99.9" classname="storebench.small" time="0.000">
			<error message="no data: no step measured this metric, threshold p99.9 &lt; 1 s" type="inconclusive"><![CDATA[odd_missing, p99.9
Threshold: odd_missing.p99.9 < 1s
Step: overall
Reason: no data: no step measured this metric
Impact: No impact.
Fix: rerun; if it stays inconclusive, see the reasons with --verbose
]]></error>
		</testcase>
	</testsuite>
</testsuites>
