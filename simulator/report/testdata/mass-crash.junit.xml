<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="5" failures="0" errors="0" time="2.022">
  <testsuite name="mass-crash" tests="5" failures="0" errors="0" time="2.022" skipped="0" timestamp="2026-12-31T14:25:12" hostname="localhost">
    <properties>
      <property name="engine" value="virtual"></property>
      <property name="nodes" value="12"></property>
      <property name="seeds" value="1-4"></property>
      <property name="command" value="heartbeat simulate run sample.yaml"></property>
      <property name="version" value="v0.1.0"></property>
    </properties>
    <testcase name="all runs finished" classname="mass-crash" time="0.000"></testcase>
    <testcase name="no false positive" classname="mass-crash" time="0.000"></testcase>
    <testcase name="n3, n8 is declared failed by every live node; time from the kill: median at most 8s, 99th percentile at most 9s" classname="mass-crash" time="0.000"></testcase>
    <testcase name="every running node&#39;s view is correct within 20s after the last step ends" classname="mass-crash" time="0.000"></testcase>
    <testcase name="at the end every running node sees n3 as failed" classname="mass-crash" time="0.000"></testcase>
    <system-out>mass-crash: Three nodes of twelve die within a second, and one that is cut off from the others for half a minute comes back.&#xA;&#xA;12 nodes, n1 to n12, with the lan profile and the verdicts detector.&#xA;Setting: gossip.interval = 200ms.&#xA;n1 starts first; the others start within 1s and join through it.&#xA;The run is aborted if the cluster has not formed 10m after the first start.&#xA;Every link: 2ms ± 1ms each way, 1% of packets lost.&#xA;4 runs, with seeds 1-4.&#xA;&#xA;Time 0 is 5s after every node lists every other as alive:&#xA;&#xA;at 10s: {n3, n5, n8} are killed, one node at a time, 500ms apart&#xA;at 40s for 30s: one random node is cut off from all others&#xA;at 1m15s: n5 starts again and joins&#xA;at 1m40s: the run ends&#xA;&#xA;Expectations (counts apply to each run, times to all runs together):&#xA;- no false positive&#xA;- n3, n8 is declared failed by every live node; time from the kill: median at most 8s, 99th percentile at most 9s&#xA;- every running node&#39;s view is correct within 20s after the last step ends&#xA;- at the end every running node sees n3 as failed&#xA;</system-out>
    <system-err></system-err>
  </testsuite>
</testsuites>
