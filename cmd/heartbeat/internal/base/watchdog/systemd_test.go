package watchdog

import (
	"strings"
	"testing"
	"time"
)

func TestChildFollowsSystemdsProtocol(t *testing.T) {
	const extend = extendPrefix + "200000000"
	for _, c := range []struct {
		messages, loop string
		seconds        int
	}{
		{"STATUS=loading", "start", 90},
		{Ready, "run", 5},
		{Heartbeat, "run", 5},
		{extend, "start", 200},
		{extendPrefix + "1", "start", 90},
		{extendPrefix + "-1", "start", 90},
		{extendPrefix + "18446744073709551615", "", 1000},
		{extend + " " + Ready, "run", 5},
		{extend + "\n" + Ready, "run", 200},
		{Ready + " " + extend + " " + Heartbeat, "run", 5},
	} {
		var w Watchdog
		child := Child{Starting: w.Loop("start"), Running: w.Loop("run"), Timeout: 5 * time.Second}
		child.Starting.Renew(90 * time.Second)
		for message := range strings.SplitSeq(c.messages, " ") {
			child.notify(message)
		}
		seconds := 0
		for seconds < 1000 && w.advance(time.Second) == "" {
			seconds++
		}
		if loop := w.advance(0); loop != c.loop || seconds != c.seconds {
			t.Errorf("%q: %q expired after %d s, want %q after %d s", c.messages, loop, seconds, c.loop, c.seconds)
		}
	}
}
