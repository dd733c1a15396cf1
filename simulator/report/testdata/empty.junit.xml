<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="1" failures="0" errors="1" time="0.000">
  <testsuite name="idle" tests="1" failures="0" errors="1" time="0.000" skipped="0" timestamp="2026-03-14T09:26:53" hostname="localhost">
    <properties>
      <property name="engine" value="virtual"></property>
      <property name="nodes" value="5"></property>
      <property name="seeds" value="1-5"></property>
      <property name="command" value=""></property>
      <property name="version" value=""></property>
    </properties>
    <testcase name="all runs finished" classname="idle" time="0.000">
      <error message="interrupted: 0 runs of seeds 1-5 finished" type="partial"></error>
    </testcase>
    <system-out></system-out>
    <system-err></system-err>
  </testsuite>
</testsuites>
