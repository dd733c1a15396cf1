//go:build linux

package main

import (
	"strings"
	"testing"
	"time"
)

// trafficHistory has one word per second: a fault, a response through both balancers, or the content of all lists.
func trafficHistory(script string) (h history) {
	for i, word := range strings.Fields("healed " + script) {
		add := func(kind, text string, keys ...string) {
			for _, key := range keys {
				at := time.Duration(i) * time.Second
				h = append(h, event{At: at, Value: uint64(at), Kind: kind, Key: key, Text: text})
			}
		}
		switch word {
		case kindHealed, kindDeploy, kindReused:
			add(word, "", balancers...)
		case "web", "billing", "502":
			add(kindRequest, word+" n1", balancers...)
		case "hang":
			add(kindBegan, kindRequest, balancers...)
		case "n1", "n1,n2":
			add(kindList, strings.ReplaceAll(word, ",", " "), "n1", "n2", renderedKey)
		default:
			add(kindFault, "", word)
		}
	}
	return h
}

func TestTrafficCheckers(t *testing.T) {
	for script, ok := range map[string]bool{
		"rolling-deploy web deploy web":                    true,
		"rolling-deploy web deploy 502":                    false,
		"rolling-deploy deploy hang web web web":           false,
		"rolling-deploy deploy web hang":                   true,
		"rolling-deploy deploy":                            false,
		"rolling-deploy web":                               false,
		"unplug rolling-deploy deploy 502":                 true,
		"unplug healed rolling-deploy deploy 502":          false,
		"reuse-address billing reused billing web web web": true,
		"reuse-address reused web web web billing":         false,
		"reuse-address reused web":                         false,
		"reuse-address web web web web":                    false,
	} {
		var f findings
		if checkTraffic(trafficHistory(script), &f); (f.violations == nil) != ok {
			t.Errorf("%s: %+v", script, f)
		}
	}
	for script, ok := range map[string]bool{
		"n1 n1,n2 web web web web": true, "n1,n2 n1 web web web web": false, "n1,n2 502 502": false,
		"web web web web": false, "n1,n2 web web hang web web": false,
	} {
		if _, err := trafficRecovered([]string{"n1", "n2"}, trafficHistory(script)); (err == nil) != ok {
			t.Errorf("%s: %v", script, err)
		}
	}
}
