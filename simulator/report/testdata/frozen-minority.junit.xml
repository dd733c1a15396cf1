<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="3" failures="1" errors="0" time="6.540">
  <testsuite name="frozen-minority" tests="3" failures="1" errors="0" time="6.540" skipped="0" timestamp="2026-11-23T03:38:05" hostname="localhost">
    <properties>
      <property name="engine" value="virtual"></property>
      <property name="nodes" value="20"></property>
      <property name="seeds" value="1-3"></property>
      <property name="command" value="heartbeat simulate run sample.yaml"></property>
      <property name="version" value="v0.1.0"></property>
    </properties>
    <testcase name="all runs finished" classname="frozen-minority" time="0.000"></testcase>
    <testcase name="no false alarm about healthy nodes" classname="frozen-minority" time="0.000">
      <failure message="42 false alarms in the run with seed 2; 3 of 3 runs are out of bounds." type="expectation">42 false alarms in the run with seed 2; 3 of 3 runs are out of bounds.&#xA;seeds 1, 2, 3&#xA;heartbeat simulate run sample.yaml&#xA;Repeat seed 1: heartbeat simulate run sample.yaml --seeds 1</failure>
    </testcase>
    <testcase name="at most 5000 suspicions" classname="frozen-minority" time="0.000"></testcase>
    <system-out>frozen-minority: Six of twenty nodes are frozen for 16 s again and again, for two minutes.&#xA;&#xA;20 nodes, n1 to n20, with the lan profile and the detector memberlist.&#xA;n1 to n3 start first; the others start within 1s and join through them.&#xA;The run is broken off when they do not all list each other as alive 10m after the first start.&#xA;Every link: 1ms ± 500µs each way, lossless.&#xA;3 runs, with the seeds 1-3.&#xA;&#xA;Times count from 5s after the moment at which every node lists every other as alive:&#xA;&#xA;at 10s for 2m, 16s on and 256ms off in turn: 6 of 20 nodes, picked by the seed, are frozen: nothing is read or sent while timers run&#xA;at 3m10s: the run ends&#xA;&#xA;It must hold, counts in each run and times over all runs together:&#xA;- no false alarm about healthy nodes&#xA;- at most 5000 suspicions&#xA;</system-out>
    <system-err></system-err>
  </testsuite>
</testsuites>
