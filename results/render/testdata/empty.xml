<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="storebench " tests="1" errors="1">
	<testsuite name="the whole run" tests="1" failures="0" errors="1" id="0" package="storebench" time="" timestamp="0001-01-01T00:00:00Z">
		<properties>
			<property name="verdict" value="INCONCLUSIVE"></property>
		</properties>
		<testcase name="all thresholds were evaluated" classname="storebench." time="0">
			<error message="This run cannot tell whether the volume sustains the workload." type="inconclusive"></error>
		</testcase>
	</testsuite>
</testsuites>
