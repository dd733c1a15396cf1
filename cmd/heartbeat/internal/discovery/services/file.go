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
	"sort"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/setting"
	"heartbeat/gossip/usertext/yamltext"
)

const (
	maxFileSize = 1 << 20
	maxFiles    = 2 * gossip.MaxServices
)

// Files are the services that a directory describes.
type Files struct {
	// Services are those of the files without a fault, by the order of their names.
	Services []Definition
	// Ignored are files whose names do not end in .yaml, .yml or .json.
	Ignored []string
	// Missing is the directory if it does not exist.
	Missing string

	from   map[string]string // file and line by instance ID
	inline []string          // the IDs of the instances that the configuration file defines
}

// Read reads the definitions in services.dir and in the configuration file itself, by the rules of ReadFiles.
func Read(s *config.Settings) (Files, error) {
	files, err := ReadFiles(s.ServicesDir)
	w, node := s.Instances.Walk()
	if yamltext.IsNull(node) {
		return files, err
	}
	if unsafe := guarded(s.Instances.File); unsafe != nil {
		return files, config.Join(err, fmt.Errorf("%s: %w", config.InstancesKey, unsafe))
	}
	inDirectory := len(files.Services)
	problems := files.add(parseTree(w, node))
	for _, d := range files.Services[inDirectory:] {
		files.inline = append(files.inline, d.id())
	}
	if problems = append(problems, files.limit()...); len(problems) > 0 {
		err = config.Join(err, &config.Error{Problems: problems})
	}
	return files, err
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
		files.Missing = dir
		return files, nil
	}
	if err != nil {
		return files, &config.Error{Problems: []config.Problem{{Err: fmt.Errorf("cannot read the service directory: %w", err)}}}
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
			problems = append(problems, config.Problem{Err: fmt.Errorf("cannot read a service file: %w", err)})
			continue
		}
		problems = append(problems, files.add(parse(path, data))...)
	}
	if problems = append(problems, files.limit()...); len(problems) > 0 {
		return files, &config.Error{Problems: problems}
	}
	return files, nil
}

// limit leaves out the first instance that exceeds the node's limits, and all after it.
func (f *Files) limit() []config.Problem {
	var all []gossip.Service
	for _, d := range f.Services[:min(len(f.Services), gossip.MaxServices+1)] {
		all = append(all, d.service())
	}
	err := gossip.ValidateServices(all)
	if err == nil {
		return nil
	}
	n := sort.Search(len(all)-1, func(i int) bool { return gossip.ValidateServices(all[:i+1]) != nil })
	problem := config.Problem{Source: f.from[f.Services[n].id()], Err: fmt.Errorf("only %d of %d instances fit: %w", n, len(f.Services), err)}
	f.Services = f.Services[:n]
	return []config.Problem{problem}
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
		if info.Mode()&0o002 != 0 && info.Mode()&os.ModeSticky == 0 && (at == path || !mountedByRoot(path)) {
			return fmt.Errorf("%s is world-writable, so any user could make the agent run commands: chmod o-w %[1]s", at)
		}
	}
	return nil
}

// mountedByRoot recognizes a file of a Kubernetes ConfigMap, whose directory has mode 0777. A read-only mount alone is
// not enough: under systemd's ProtectSystem, other users can still write to a directory that is read-only for the
// agent. They cannot create a file or link that belongs to root.
func mountedByRoot(path string) bool {
	link, linkErr := os.Lstat(path)
	file, fileErr := os.Stat(path)
	return linkErr == nil && fileErr == nil && usertext.OwnedByRoot(link) && usertext.OwnedByRoot(file) &&
		usertext.ReadOnlyMount(filepath.Dir(path))
}

// add takes in the services of one file, or none of them and says why.
func (f *Files) add(list []placed, problems []config.Problem) []config.Problem {
	for _, d := range list {
		if first, twice := f.from[d.id()]; twice {
			problems = append(problems, config.Problem{Source: d.place, Err: fmt.Errorf("instance %s is already defined in %s; give each its own id", d.id(), first)})
		}
	}
	if len(problems) > 0 {
		return problems
	}
	for _, d := range list {
		f.from[d.id()] = d.place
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
	text, _ := usertext.Decode(data)                                       // Walk has reported the error
	if len(w.Problems) == 0 && len(strings.TrimSpace(string(text))) == 0 { // as a copy that failed leaves it
		w.Wrong(&yaml.Node{}, "the file is empty: delete it to remove its services")
	}
	return parseTree(w, root)
}

// Validate returns the problems of a service file's content.
func Validate(data []byte) []config.Problem {
	files := Files{from: map[string]string{}}
	return append(files.add(parse("", data)), files.limit()...)
}

func parseTree(w *config.Walker, root *yaml.Node) ([]placed, []config.Problem) {
	r := &reader{Walker: w}
	var nodes []*yaml.Node
	switch {
	case len(r.Problems) > 0:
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
		if first, twice := lines[d.id()]; twice && d.Name != "" {
			r.Wrong(node, "instance %s is already defined in line %d; give each its own id", d.id(), first)
		}
		lines[d.id()] = node.Line
		list = append(list, placed{d, r.Place(node)})
	}
	return list, r.Problems
}

// reader turns the tree of one file into services.
type reader struct {
	*config.Walker
}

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
		if err := d.finish(); err != nil {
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
	if len(node.Content) > MaxChecks {
		r.Wrong(node, "%d checks exceed the limit of %d", len(node.Content), MaxChecks)
		return nil
	}
	var list []check.Check
	for _, item := range node.Content {
		var c check.Check
		before := len(r.Problems)
		given := fill(r, "a check", item, checkFields, &c, map[string]func(*yaml.Node){
			"run":     func(n *yaml.Node) { c.Run = r.command(n) },
			"headers": func(n *yaml.Node) { c.Headers = r.headers(n) },
			"status":  func(n *yaml.Node) { c.Status = r.statusCodes(n) },
		})
		if given["run"] && !given["strict"] {
			c.Strict = true // most programs fail with exit code 1
		}
		if len(r.Problems) == before {
			if err := c.Complete(); err != nil {
				r.Wrong(item, "%w", err)
			}
		}
		list = append(list, c)
	}
	return list
}

func (r *reader) command(node *yaml.Node) []string {
	if node.Kind != yaml.SequenceNode || len(node.Content) == 0 {
		r.Wrong(node, "run takes the program and its arguments as a list, such as [pg_isready, -h, 127.0.0.1], not %s; it is not run by a shell", yamltext.KindOf(node))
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
		r.Wrong(node, "run: the program name is empty")
	}
	return words
}

func (r *reader) tags(node *yaml.Node) map[string]string {
	if node.Kind == yaml.MappingNode {
		return r.textMap("tags", node)
	}
	if node.Kind != yaml.SequenceNode {
		r.Wrong(node, "tags takes a list or key: value pairs, not %s", yamltext.KindOf(node))
	}
	var items []string
	for _, item := range node.Content {
		if text, ok := r.Scalar("a tag in a list", "string", item); ok {
			items = append(items, text)
		}
	}
	tags, err := usertext.TagList(items)
	if err != nil {
		r.Wrong(node, "%w", err)
	}
	return tags
}

func (r *reader) headers(node *yaml.Node) map[string]string {
	if node.Kind != yaml.MappingNode { // the usual error would quote the value, which may be a credential
		r.Wrong(node, "headers takes key: value pairs, such as {Host: example.org}")
		return nil
	}
	return r.textMap("headers", node)
}

func (r *reader) textMap(what string, node *yaml.Node) map[string]string {
	pairs := map[string]string{}
	r.Tags(what, node, func(key *yaml.Node, text string) { pairs[key.Value] = text })
	return pairs
}

// statusCodes reads one or a list of 200, 2xx and 200-399.
func (r *reader) statusCodes(node *yaml.Node) (codes []int) {
	items := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		items = node.Content
	}
	var listed [600]bool
	for _, item := range items {
		text, ok := r.Scalar("status", "int", item)
		if !ok {
			return nil
		}
		from, to, isRange := strings.Cut(text, "-")
		if class, isClass := strings.CutSuffix(strings.ToLower(text), "xx"); isClass {
			from, to = class+"00", class+"99"
		} else if !isRange {
			to = from
		}
		first, _ := strconv.Atoi(strings.TrimSpace(from)) // an error yields a value that is out of range
		last, _ := strconv.Atoi(strings.TrimSpace(to))
		if first < 200 || last < first || last >= len(listed) {
			r.Wrong(item, "status: %.32q is not a code from 200 to 599; write a list such as [200, 3xx, 401-403]", text)
			return nil
		}
		for code := first; code <= last; code++ {
			if !listed[code] {
				codes, listed[code] = append(codes, code), true
			}
		}
	}
	return codes
}

// fill sets the fields that a mapping gives; those in special are not plain values.
// A null, as where all below a key is commented out, leaves the default. It returns the keys that have a value.
func fill[C any](r *reader, what string, node *yaml.Node, table []setting.Of[C], into *C, special map[string]func(*yaml.Node)) map[string]bool {
	given := map[string]bool{}
	keys := slices.Collect(maps.Keys(special))
	for _, f := range table {
		keys = append(keys, f.Key)
	}
	slices.Sort(keys)
	r.Fields(what, "", node, func(name string, key, value *yaml.Node) {
		given[name] = !yamltext.IsNull(value)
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
	return given
}
