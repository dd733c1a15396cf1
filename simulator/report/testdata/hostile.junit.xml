<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="5" failures="0" errors="1" time="2.022">
  <testsuite name="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" tests="5" failures="0" errors="1" time="2.022" skipped="0" timestamp="2026-12-31T14:25:12" hostname="localhost">
    <properties>
      <property name="engine" value="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}"></property>
      <property name="nodes" value="12"></property>
      <property name="seeds" value="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}"></property>
      <property name="command" value="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}"></property>
      <property name="version" value="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}"></property>
    </properties>
    <testcase name="all runs finished" classname="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" time="0.000">
      <error message="1 run aborted" type="broken-off">seed 1: &lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}</error>
    </testcase>
    <testcase name="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" classname="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" time="0.000"></testcase>
    <testcase name="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" classname="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" time="0.000"></testcase>
    <testcase name="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" classname="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" time="0.000"></testcase>
    <testcase name="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" classname="&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}" time="0.000"></testcase>
    <system-out>&lt;/script&gt;&lt;img src=x onerror=&#34;alert(1)&#34;&gt;�[31m‮�]]&gt;&#39;`${1}{{.}}</system-out>
    <system-err></system-err>
  </testsuite>
</testsuites>
