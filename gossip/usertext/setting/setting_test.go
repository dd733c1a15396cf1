package setting

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// oven is a configuration with a setting of each kind.
type oven struct {
	Time    time.Duration
	Degrees int
	Fan     bool
	Name    string
	Mode    string
	Tags    map[string]string
	Allowed []netip.Prefix
}

var ovens = map[string]Of[oven]{
	"time": {
		Key: "bake.time", Kind: "duration", Bounds: "1m to 2h", Default: "10m", WAN: "20m",
		Field: func(o *oven) any { return &o.Time },
		Fits: func(o *oven) error {
			if o.Time == 13*time.Minute {
				return errors.New("bad luck")
			}
			return nil
		},
	},
	"degrees": {Key: "degrees", Kind: "int", Bounds: "50 to 250", Default: "180", Local: "100", Field: func(o *oven) any { return &o.Degrees }},
	"fan":     {Key: "fan", Kind: "bool", Default: "true", Field: func(o *oven) any { return &o.Fan }},
	"name":    {Key: "name", Kind: "string", Field: func(o *oven) any { return &o.Name }},
	"mode":    {Key: "mode", Kind: "choice", Bounds: "bake, grill or steam", Default: "bake", Field: func(o *oven) any { return &o.Mode }},
	"tags":    {Key: "tags", Kind: "tags", Field: func(o *oven) any { return (*Tags)(&o.Tags) }},
	"allowed": {Key: "allowed", Kind: "networks", Field: func(o *oven) any { return (*Networks)(&o.Allowed) }},
}

var sameOven = cmp.Options{cmpopts.EquateComparable(netip.Prefix{}), cmpopts.EquateEmpty()}

func TestDefaultsOfProfiles(t *testing.T) {
	for profile, want := range map[string]oven{
		"lan":   {Time: 10 * time.Minute, Degrees: 180, Fan: true, Mode: "bake"},
		"wan":   {Time: 20 * time.Minute, Degrees: 180, Fan: true, Mode: "bake"},
		"local": {Time: 10 * time.Minute, Degrees: 100, Fan: true, Mode: "bake"},
	} {
		var got oven
		for _, s := range ovens {
			s.Reset(&got, profile)
			if err := s.Check(&got); err != nil {
				t.Errorf("%s: %s: %v", profile, s.Key, err)
			}
		}
		if diff := cmp.Diff(want, got, sameOven); diff != "" {
			t.Errorf("%s (-want +got):\n%s", profile, diff)
		}
	}
}

func TestValuesAreReadShownAndChecked(t *testing.T) {
	for _, tt := range []struct{ name, text, shown, refused, unfit string }{
		{name: "time", text: "1 hour", shown: "1h0m0s"},
		{name: "time", text: "1m", shown: "1m0s"},
		{name: "time", text: "2h", shown: "2h0m0s"},
		{name: "time", text: "59s", shown: "59s", unfit: "59s is out of range: 1m to 2h"},
		{name: "time", text: "3h", shown: "3h0m0s", unfit: "3h0m0s is out of range: 1m to 2h"},
		{name: "time", text: "13m", shown: "13m0s", unfit: "bad luck"},
		{name: "time", text: "soon", refused: `"soon" is not a duration such as 500ms, 2s or 1m30s`},
		{name: "degrees", text: "1e2", shown: "100"},
		{name: "degrees", text: "49", shown: "49", unfit: "49 is out of range: 50 to 250"},
		{name: "degrees", text: "hot", refused: `"hot" is not a whole number`},
		{name: "fan", text: "on", shown: "true"},
		{name: "fan", text: "fast", refused: `"fast" is neither true nor false`},
		{name: "name", text: " My Oven ", shown: " My Oven "},
		{name: "mode", text: "Steam", shown: "steam"},
		{name: "mode", text: "boil", refused: `"boil" is not valid: choose bake, grill or steam`},
		{name: "tags", text: "b=2;a=1", shown: "a=1,b=2"},
		{name: "tags", text: "b", refused: `tag "b" is not of the form key=value`},
		{name: "allowed", text: "10.1.2.3/8 fd00::/8", shown: "10.0.0.0/8,fd00::/8"},
		{name: "allowed", text: "home", refused: `"home" is not a network such as 10.0.0.0/8 or fd00::/8`},
	} {
		s, o := ovens[tt.name], oven{}
		err := s.Set(&o, tt.text)
		if tt.refused != "" {
			if err == nil || err.Error() != tt.refused {
				t.Errorf("%s=%s: %v, want %s", tt.name, tt.text, err, tt.refused)
			}
			if diff := cmp.Diff(oven{}, o, sameOven); diff != "" {
				t.Errorf("%s=%s was refused and has changed something: %s", tt.name, tt.text, diff)
			}
			continue
		}
		if shown := s.Get(&o); err != nil || shown != tt.shown {
			t.Errorf("%s=%s: %v, shown as %q, want %q", tt.name, tt.text, err, shown, tt.shown)
		}
		if err := s.Check(&o); (err == nil) != (tt.unfit == "") || err != nil && err.Error() != tt.unfit {
			t.Errorf("%s=%s: %v, want %q", tt.name, tt.text, err, tt.unfit)
		}
	}
}

func TestHelpIsTheFirstSentence(t *testing.T) {
	for text, want := range map[string]string{
		"Time between two probes, 0 = none.\n\t\tShorter finds crashes sooner.": "time between two probes, 0 = none",
		"TCP streams that others\n\tmay have open. Higher costs more.":          "TCP streams that others may have open",
		"At 0.5 kB each.": "at 0.5 kB each",
		"":                "",
	} {
		if got := (Of[oven]{Text: text}).Help(); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
