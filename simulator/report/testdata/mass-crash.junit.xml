<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="5" failures="3" errors="0" time="0.451">
  <testsuite name="mass-crash" tests="5" failures="3" errors="0" time="0.451" skipped="0" timestamp="2026-11-23T03:38:05" hostname="localhost">
    <properties>
      <property name="engine" value="virtual"></property>
      <property name="nodes" value="12"></property>
      <property name="seeds" value="1-4"></property>
      <property name="command" value="heartbeat simulate run sample.yaml"></property>
      <property name="version" value="v0.1.0"></property>
    </properties>
    <testcase name="all runs finished" classname="mass-crash" time="0.000"></testcase>
    <testcase name="no false alarm" classname="mass-crash" time="0.000">
      <failure message="12 false alarms in the run with seed 1; 4 of 4 runs are out of bounds." type="expectation">12 false alarms in the run with seed 1; 4 of 4 runs are out of bounds.&#xA;seeds 1, 2, 3, 4&#xA;heartbeat simulate run sample.yaml&#xA;Repeat seed 1: heartbeat simulate run sample.yaml --seeds 1</failure>
    </testcase>
    <testcase name="n3, n8 is declared failed by every live node; time from the kill: median at most 8s, 99th percentile at most 9s" classname="mass-crash" time="0.000">
      <failure message="The median is 6.565 s; the 99th percentile is 10.18 s (allowed: 9 s); of 72 times in 8 crashes." type="expectation">The median is 6.565 s; the 99th percentile is 10.18 s (allowed: 9 s); of 72 times in 8 crashes.&#xA;heartbeat simulate run sample.yaml</failure>
    </testcase>
    <testcase name="every running node&#39;s view is right within 20s after the last step is over" classname="mass-crash" time="0.000">
      <failure message="There was no convergence before the end of the run (allowed: 20 s); 3 of 4 runs are out of bounds." type="expectation">There was no convergence before the end of the run (allowed: 20 s); 3 of 4 runs are out of bounds.&#xA;seeds 1, 3, 4&#xA;heartbeat simulate run sample.yaml&#xA;Repeat seed 1: heartbeat simulate run sample.yaml --seeds 1</failure>
    </testcase>
    <testcase name="at the end every running node sees n3 as failed" classname="mass-crash" time="0.000"></testcase>
    <system-out>mass-crash: Three nodes of twelve die within a second, and one that is cut off from the others for half a minute comes back.&#xA;&#xA;12 nodes, n1 to n12, with the lan profile and the detector memberlist.&#xA;Setting: gossip.interval = 200ms.&#xA;n1 starts first; the others start within 1s and join through it.&#xA;The run is broken off when they do not all list each other as alive 10m after the first start.&#xA;Every link: 2ms ± 1ms each way, 1% of packets lost.&#xA;4 runs, with the seeds 1-4.&#xA;&#xA;Times count from 5s after the moment at which every node lists every other as alive:&#xA;&#xA;at 10s: {n3, n5, n8} are killed, without a goodbye, one node after another, 500ms apart&#xA;at 40s for 30s: one node picked by the seed is cut off from everybody&#xA;at 1m15s: n5 starts again and joins&#xA;at 1m40s: the run ends&#xA;&#xA;It must hold, counts in each run and times over all runs together:&#xA;- no false alarm&#xA;- n3, n8 is declared failed by every live node; time from the kill: median at most 8s, 99th percentile at most 9s&#xA;- every running node&#39;s view is right within 20s after the last step is over&#xA;- at the end every running node sees n3 as failed&#xA;</system-out>
    <system-err></system-err>
  </testsuite>
</testsuites>
