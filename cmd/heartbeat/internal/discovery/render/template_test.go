package render

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"

	"heartbeat/gossip/httpapi"
)

var source = Source{
	Services: []string{"admin", "site", "web"},
	Instances: func(service, preferTag string) ([]httpapi.ServiceInstance, error) {
		return map[string][]httpapi.ServiceInstance{
			"web": {
				{Node: "n1", Addr: "10.0.0.1:8080", State: "passing", Serving: true, Weight: 100, Tags: Tags{"version": "2.4"}},
				{Node: "n2; }\n", Addr: "[fd00::2]:8080", State: "warning", Serving: true, Tags: Tags{"version": "`$(x)`\n"}},
				{Node: "n3", Addr: "10.0.0.3:8080", State: "failing"},
				{Node: "n4", State: "passing", Serving: true},
			},
			"admin": {{Node: "n1", Addr: "10.0.0.1:81", State: "lost"}},
			"site": {{Node: "n1", Addr: "10.0.0.1:82", Serving: true, Tags: Tags{
				"hosts": "*.example.org,b", "a\nb": "1", "a_b": "2", "d[0]": "3", "q": `it's "$x" \`,
			}}},
		}[service], nil
	},
	Members: func() ([]httpapi.Member, error) {
		return []httpapi.Member{
			{Name: "n1", Addr: "10.0.0.1:7946", State: "alive", Tags: Tags{"role": "a b"}}, {Name: "n5", State: "failed"},
		}, nil
	},
}

func TestTemplate(t *testing.T) {
	t.Setenv("RENDER_TEST", "a b")
	site := func(text string) string { return `{{range serving "site"}}` + text + `{{end}}` }
	for _, tt := range []struct{ text, want, message string }{
		{`{{range serving "web"}}{{.Addr}} {{.Weight}};{{end}}`, "10.0.0.1:8080 100;[fd00::2]:8080 1;", ""},
		{`{{range serving "web"}}{{.Node}} {{.Tags.version}}{{.Tags.none}};{{end}}`, "n1 2.4;n2____ ___x___;", "node name"},
		{`{{range instances "web"}}{{.Host}} {{.State}};{{end}}`, "10.0.0.1 passing;fd00::2 warning;10.0.0.3 failing;", ""},
		{`{{(index (serving "web") 1).Port}}`, "8080", ""},
		{`{{index (serving "web") 2}}`, "", "out of range"},

		{`{{range serving "db" "or-empty"}}x{{else}}none{{end}}`, "none", ""},
		{`{{range serving "admin"}}{{.Addr}}{{end}}`, "224.0.0.0:1", "no instance of admin is serving, so the file has"},
		{`{{serving "db"}}{{serving "cache"}}`, "", "cache or db is serving, so the file is unchanged"},
		{`{{range serving "admin"}}{{.Addr}} {{.Weight}} {{end}}` + site(`{{.Addr}}`), "224.0.0.0:1 1 10.0.0.1:82", "placeholder"},
		{`{{range serving "db"}}{{end}}{{len (serving "admin" "or-empty")}}`, "0", "placeholder"},

		{site(`{{range $k, $v := .Tags}}{{$k}} {{end}}{{.Tags.a_b}}`), "a_b d_0_ hosts q 2", `tag key "a\nb"`},
		{site(`{{index .Tags "d[0]"}}{{index .Tags "none"}}{{index .RawTags "none"}}`), "3", ""},
		{site(`{{.Tags.hosts}}`), "_.example.org,b", `tag hosts: "*.example.org,b" was changed`},
		{site(`{{.Tags.hosts | split "," | join " "}}`), "_.example.org b", `tag hosts:`},
		{site(`{{range split "," .RawTags.hosts}}{{quoteNginx .}}{{end}}`), `"*.example.org""b"`, ""},
		{site(`{{quote .RawTags.q}} {{quoteShell .RawTags.q}}`), `"it's \"$x\" \\" 'it'\''s "$x" \'`, ""},
		{site(`{{quoteNginx .RawTags.q}}`), `"it's \"_x\" \\"`, "cannot be quoted"},
		{`{{quoteHAProxy "a\nb"}}`, `'a_b'`, "cannot be quoted"},
		{`{{quoteHAProxy "%[env(X)]"}} {{quoteShell "5%"}}`, `'_[env(X)]' '5%'`, "cannot be quoted"},
		{`{{quote "{{{env}} {a}"}}`, `"\u007b\u007b{env}} {a}"`, ""},

		{`{{services | join ","}} {{len (split "," "")}}`, "admin,site,web 0", ""},
		{`{{range members}}{{.Node}} {{.Host}} {{.Tags.role}}{{end}}`, "n1 10.0.0.1 a_b", "tag role:"},
		{`{{range members "failed"}}{{.Node}}{{end}}`, "n5", ""},
		{`{{env "RENDER_TEST"}} {{env "RENDER_UNSET" "c"}}`, "a b c", ""},
		{`x{{env "RENDER_UNSET"}}`, "x", "RENDER_UNSET is not set"},

		{"", "", "is empty"},
		{`{{members "sick"}}`, "", `unknown member state "sick"`},
		{`{{serving "web" "orempty"}}`, "", `unknown option "orempty"`},
		{`{{range serving "web"}}`, "", "cannot parse the template"},
		{site(`{{.Adr}}`), "", "can't evaluate field Adr"},
	} {
		var result Result
		parsed, err := Parse("web.tmpl", tt.text)
		if err == nil {
			result, err = parsed.Render(source)
		}
		messages, quiet := fmt.Sprint(err, result.Missing, result.Warnings), "<nil> <nil> []"
		if string(result.Content) != tt.want || !strings.Contains(messages, tt.message) || tt.message == "" && messages != quiet {
			t.Errorf("%s\ngot  %q, %s\nwant %q, %s", tt.text, result.Content, messages, tt.want, tt.message)
		}
	}
}

func TestQuoteRoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.String().Draw(t, "text")
		for _, decode := range []func([]byte, any) error{json.Unmarshal, yaml.Unmarshal} {
			var got string
			if err := decode([]byte(quote(text)), &got); err != nil || got != text {
				t.Fatalf("%s decodes to %q, %v", quote(text), got, err)
			}
		}
	})
}

func TestUnknownServices(t *testing.T) {
	for text, want := range map[string]string{
		`{{serving "wbe" "or-empty"}}`:         "[wbe] []",
		`{{serving "wbe"}}`:                    "[wbe] []",
		`{{serving "canary" "optional"}}`:      "[] []",
		`{{serving "admin" "or-empty"}}`:       "[] []",
		`{{serving "admin"}}{{serving "web"}}`: "[] [admin]",
	} {
		parsed, err := Parse("t", text)
		if err != nil {
			t.Fatal(err)
		}
		if result, _ := parsed.Render(source); fmt.Sprint(result.Unknown, result.Down) != want {
			t.Errorf("%s: unknown %v and down %v, want %s", text, result.Unknown, result.Down, want)
		}
	}
}
