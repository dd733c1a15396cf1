package services

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/services/check"
	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/setting"
	"heartbeat/gossip/usertext/yamltext"
)

const (
	maxFileSize = 256 << 10
	maxFiles    = 256
)

// Files are the services that a directory describes.
type Files struct {
	// Services are those of the files without a fault, by the order of their names.
	Services []Definition
	// Ignored are files whose names do not end in .yaml, .yml or .json.
	Ignored []string

	from map[string]string // file and line by the name of a service
}

// ReadFiles reads the files of a directory; one that is missing has none. A service
// with a fault is left out, and so are all others of its file. The error is a
// *config.Error that says what is wrong and where.
func ReadFiles(dir string) (Files, error) {
	files := Files{from: map[string]string{}}
	if dir == "" {
		return files, nil
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return files, nil
	}
	if err != nil {
		return files, &config.Error{Problems: []config.Problem{{Key: "services.dir", Err: fmt.Errorf("cannot read the services: %w", err)}}}
	}
	var problems []config.Problem
	read := 0
	for _, entry := range entries { // sorted by name
		path := filepath.Join(dir, entry.Name())
		if info, err := os.Stat(path); err == nil && info.IsDir() || strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		if !slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(path))) {
			files.Ignored = append(files.Ignored, entry.Name())
			continue
		}
		if read++; read > maxFiles {
			problems = append(problems, config.Problem{Source: path, Err: fmt.Errorf("there are more than %d files", maxFiles)})
			break
		}
		data, err := usertext.ReadFile(path, maxFileSize)
		if err == nil {
			err = guarded(path)
		}
		if err != nil {
			problems = append(problems, config.Problem{Err: fmt.Errorf("cannot read a service: %w", err)})
			continue
		}
		problems = append(problems, files.add(path, data)...)
	}
	if len(problems) > 0 {
		return files, &config.Error{Problems: problems}
	}
	return files, nil
}

// guarded refuses a file that everybody may change: the agent runs the commands in it.
func guarded(path string) error {
	if runtime.GOOS == "windows" { // it has no such modes
		return nil
	}
	for _, at := range []string{path, filepath.Dir(path)} {
		info, err := os.Stat(at)
		if err != nil {
			return err
		}
		if info.Mode()&0o002 != 0 && info.Mode()&os.ModeSticky == 0 {
			return fmt.Errorf("every user may write to %s, and so have the agent run commands: chmod o-w %[1]s", at)
		}
	}
	return nil
}

// add takes in the services of one file, or none of them and says why.
func (f *Files) add(path string, data []byte) []config.Problem {
	list, problems := parse(path, data)
	for _, d := range list {
		if first, twice := f.from[d.Name]; twice {
			problems = append(problems, config.Problem{Source: d.place, Err: fmt.Errorf("there is a service %s already, in %s", d.Name, first)})
		}
	}
	if len(problems) > 0 {
		return problems
	}
	for _, d := range list {
		f.from[d.Name] = d.place
		f.Services = append(f.Services, d.Definition)
	}
	return nil
}

// placed is a definition and where it stands.
type placed struct {
	Definition
	place string
}

// parse reads the services of a file: one, or a list of them.
func parse(file string, data []byte) ([]placed, []config.Problem) {
	w, root := config.Walk(file, data)
	r := &reader{w}
	text, _ := usertext.Decode(data) // Walk has reported the error
	var nodes []*yaml.Node
	switch {
	case len(r.Problems) > 0:
	case len(strings.TrimSpace(string(text))) == 0: // as a copy that failed leaves it
		r.Wrong(&yaml.Node{}, "the file is empty: remove it when there is no such service any more")
	case yamltext.IsNull(root): // all is commented out
	case root.Kind == yaml.SequenceNode:
		nodes = root.Content
	default:
		nodes = []*yaml.Node{root}
	}
	var list []placed
	lines := map[string]int{}
	for _, node := range nodes {
		d := r.service(node)
		if first, twice := lines[d.Name]; twice && d.Name != "" {
			r.Wrong(node, "there is a service %s already, in line %d", d.Name, first)
		}
		lines[d.Name] = node.Line
		list = append(list, placed{d, r.Place(node)})
	}
	return list, r.Problems
}

// reader turns the tree of one file into services.
type reader struct{ *config.Walker }

func (r *reader) service(node *yaml.Node) Definition {
	d := newDefinition()
	before := len(r.Problems)
	fill(r, "a service", node, fields, &d, map[string]func(*yaml.Node){
		"tags":   func(n *yaml.Node) { d.Tags = r.tags(n) },
		"checks": func(n *yaml.Node) { d.Checks = r.checks(n) },
	})
	switch {
	case len(r.Problems) > before:
	case d.Name == "":
		r.Wrong(node, "the service has no name: begin with name: web")
	default:
		if err := d.service().Validate(); err != nil {
			r.Wrong(node, "%w", err)
		}
	}
	return d
}

func (r *reader) checks(node *yaml.Node) []check.Check {
	if node.Kind != yaml.SequenceNode {
		r.Wrong(node, "checks takes a list, each with a - before it, not %s", yamltext.KindOf(node))
		return nil
	}
	if len(node.Content) > maxChecks {
		r.Wrong(node, "%d checks are too many: at most %d", len(node.Content), maxChecks)
		return nil
	}
	var list []check.Check
	for _, item := range node.Content {
		var c check.Check
		before := len(r.Problems)
		fill(r, "a check", item, checkFields, &c, map[string]func(*yaml.Node){"run": func(n *yaml.Node) { c.Run = r.command(n) }})
		if len(r.Problems) == before {
			if err := complete(&c); err != nil {
				r.Wrong(item, "%w", err)
			}
		}
		list = append(list, c)
	}
	return list
}

func (r *reader) command(node *yaml.Node) []string {
	if node.Kind != yaml.SequenceNode || len(node.Content) == 0 {
		r.Wrong(node, "run takes the program and its arguments as a list, such as [pg_isready, -h, 127.0.0.1], not %s: no shell reads it", yamltext.KindOf(node))
		return nil
	}
	var words []string
	for _, item := range node.Content {
		if item.Kind != yaml.ScalarNode || yamltext.IsNull(item) {
			r.Wrong(item, "run takes a list of words, not %s in it", yamltext.KindOf(item))
			return nil
		}
		words = append(words, yamltext.Text(item))
	}
	if words[0] == "" {
		r.Wrong(node, "run begins with an empty word where the program should stand")
	}
	return words
}

func (r *reader) tags(node *yaml.Node) map[string]string {
	tags := map[string]string{}
	r.Tags("tags", node, func(key *yaml.Node, text string) { tags[key.Value] = text })
	return tags
}

// fill sets the fields that a mapping gives; those in special are not plain values.
// A null, as where all below a key is commented out, leaves the default.
func fill[C any](r *reader, what string, node *yaml.Node, table []setting.Of[C], into *C, special map[string]func(*yaml.Node)) {
	keys := slices.Collect(maps.Keys(special))
	for _, f := range table {
		keys = append(keys, f.Key)
	}
	slices.Sort(keys)
	r.Fields(what, "", node, func(name string, key, value *yaml.Node) {
		switch i := slices.IndexFunc(table, func(f setting.Of[C]) bool { return f.Key == name }); {
		case !slices.Contains(keys, name):
			r.Wrong(key, "%s has no key %q%s", what, key.Value, gossip.Nearest(name, keys))
		case yamltext.IsNull(value):
		case i < 0:
			special[name](value)
		default:
			if text, ok := r.Scalar(name, table[i].Kind, value); ok {
				if err := cmp.Or(table[i].Set(into, text), table[i].Check(into)); err != nil {
					r.Wrong(value, "%s: %w", name, err)
				}
			}
		}
	})
}
