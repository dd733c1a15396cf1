package promises

import (
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/config"
)

// TestSettings keeps every setting in the file, in the environment and as a
// flag, with the values that it had by default and those that it offered.
func TestSettings(t *testing.T) {
	keep(t, "settings", settings(t), func(promise string) error {
		key, value, _ := strings.Cut(promise, "=")
		env := "HEARTBEAT_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_")) + "=" + value
		file := filepath.Join(t.TempDir(), "agent.yaml")
		write(t, file, []byte(asYAML(key, value)))
		for _, src := range []struct {
			what string
			config.Sources
		}{
			{"in the environment", config.Sources{Env: []string{env}}},
			{"as a flag", config.Sources{Flags: []config.Flag{{Name: "--set", Key: key, Value: value}}}},
			{"in the file", config.Sources{File: file}},
		} {
			if src.File != "" && value == "" {
				continue // lists and maps are written otherwise: see TestOldConfiguration
			}
			if err := resolves(src.Sources); err != nil {
				return fmt.Errorf("%s: %w", src.what, err)
			}
		}
		return nil
	})
}

// resolves tells whether some profile takes the setting: a default of one may be
// out of proportion to those of another.
func resolves(src config.Sources) error {
	var errs []error
	for _, profile := range []string{"lan", "wan", "local"} {
		with := src
		if src.Flags == nil || src.Flags[0].Key != "profile" {
			with.Flags = append([]config.Flag{{Name: "--set", Key: "profile", Value: profile}}, src.Flags...)
		}
		_, err := config.Resolve(with)
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// asYAML nests a dotted key.
func asYAML(key, value string) string {
	parts := strings.Split(key, ".")
	text := ""
	for i, part := range parts {
		text += strings.Repeat("  ", i) + part + ":"
		if i < len(parts)-1 {
			text += "\n"
		}
	}
	return text + " " + value + "\n"
}

func settings(t *testing.T) []string {
	var lines []string
	for _, profile := range []string{"lan", "wan", "local"} {
		s, err := config.Defaults(profile)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range s.List() {
			if r.Setting.Key == "node.name" { // this machine's
				r.Value = "node1"
			}
			lines = append(lines, r.Setting.Key+"="+r.Value)
			if r.Setting.Kind == "choice" {
				for value := range strings.FieldsFuncSeq(strings.ReplaceAll(r.Setting.Bounds, " or ", ","), func(c rune) bool { return c == ',' || c == ' ' }) {
					lines = append(lines, r.Setting.Key+"="+value)
				}
			}
		}
	}
	return lines
}

// TestServiceKeys pins the keys in the tables that service definitions are read by.
func TestServiceKeys(t *testing.T) {
	var keys []string
	for node := range syntax(t, "cmd/heartbeat/internal/discovery/services") {
		if pair, ok := node.(*ast.KeyValueExpr); ok && types.ExprString(pair.Key) == "Key" {
			keys = append(keys, literals(ast.Preorder(pair.Value), `\w+`)...)
		}
	}
	keep(t, "service-keys", keys, among(keys))
}
