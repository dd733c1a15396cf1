<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="3" failures="0" errors="0" time="10.333">
  <testsuite name="frozen-minority" tests="3" failures="0" errors="0" time="10.333" skipped="0" timestamp="2026-12-31T14:25:14" hostname="localhost">
    <properties>
      <property name="engine" value="virtual"></property>
      <property name="nodes" value="20"></property>
      <property name="seeds" value="1-3"></property>
      <property name="command" value="heartbeat simulate run sample.yaml"></property>
      <property name="version" value="v0.1.0"></property>
    </properties>
    <testcase name="all runs finished" classname="frozen-minority" time="0.000"></testcase>
    <testcase name="no false positive about healthy nodes" classname="frozen-minority" time="0.000"></testcase>
    <testcase name="at most 5000 suspicions" classname="frozen-minority" time="0.000"></testcase>
    <system-out>frozen-minority: Six of twenty nodes are frozen for 16 s again and again, for two minutes.&#xA;&#xA;20 nodes, n1 to n20, with the lan profile and the verdicts detector.&#xA;n1 to n3 start first; the others start within 1s and join through them.&#xA;The run is aborted if the cluster has not formed 10m after the first start.&#xA;Every link: 1ms ± 500µs each way, lossless.&#xA;3 runs, with seeds 1-3.&#xA;&#xA;Time 0 is 5s after every node lists every other as alive:&#xA;&#xA;at 10s for 2m, alternating 16s on and 256ms off: 6 of 20 nodes, chosen at random, are paused processes: no packets are read or sent, but the kernel still accepts connections (for a frozen host or VM, add machine: true)&#xA;at 3m10s: the run ends&#xA;&#xA;Expectations (counts apply to each run, times to all runs together):&#xA;- no false positive about healthy nodes&#xA;- at most 5000 suspicions&#xA;</system-out>
    <system-err></system-err>
  </testsuite>
</testsuites>
