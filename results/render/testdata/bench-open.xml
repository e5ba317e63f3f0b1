<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench small" tests="2" errors="2">
	<testsuite name="the whole run" tests="2" failures="0" errors="2" id="0" package="storebench" time="0.000" timestamp="2026-03-01T12:00:00Z">
		<properties>
			<property name="run" value="20260301T120000Z-cafe"></property>
			<property name="verdict" value="INCONCLUSIVE"></property>
			<property name="profile" value="small/3"></property>
			<property name="volume" value="/data/jetstream"></property>
			<property name="file-system" value="ext4"></property>
			<property name="nats-server" value="2.15.2"></property>
			<property name="labels" value="class=gp3 zone=b"></property>
		</properties>
		<testcase name="The run was interrupted" classname="storebench.small" time="0.000">
			<error message="interrupted after 12.3s: before all was measured" type="inconclusive"><![CDATA[The run was interrupted
Step: the whole run
Reason: interrupted after 12.3s: before all was measured
Impact: what was measured before is kept
Fix: run it again and let it finish
]]></error>
		</testcase>
		<testcase name="every cell was measured" classname="storebench.small" time="0.000">
			<error message="observed 2" type="inconclusive"><![CDATA[every cell was measured
Step: the whole run
Result: 2
Reason: 1 of 3 cells have no data
Fix: run it again; if it stays inconclusive, see the reasons with --verbose
]]></error>
		</testcase>
	</testsuite>
</testsuites>
