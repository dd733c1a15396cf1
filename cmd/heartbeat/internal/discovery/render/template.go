// Package render keeps a configuration file in step with service discovery.
//
// Invariants: text from other members reaches the file unchanged only where the template asks for it; readers see a
// whole file; and a check or reload that has not succeeded is recorded on disk, so that the next run repeats it.
package render

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/template"

	"heartbeat/gossip/httpapi"
)

// Source is the cluster as one agent sees it.
type Source struct {
	Services []string
	// KnewServices says that this run of the agent has listed the template's services before. Any that it lacks now
	// were removed.
	KnewServices bool
	// Instances returns none for an unknown service. preferTag is the tag for zone preference, or empty.
	Instances func(service, preferTag string) ([]httpapi.ServiceInstance, error)
	Members   func() ([]httpapi.Member, error)
}

// Result is a rendered template.
type Result struct {
	Content  []byte
	Warnings []string
	// Missing names the services for which Content has a placeholder. It is nil if there are none.
	Missing error
	// Unknown are the services that the template names and that do not exist, and Down the others that have no
	// instance to use. Both are sorted, and are also set if Render fails because of them.
	Unknown, Down []string
}

// Template is a parsed template.
type Template struct {
	parsed *template.Template
}

// Parse parses a text/template with the functions that docs/features/traffic.md lists.
func Parse(name, text string) (*Template, error) {
	if text == "" { // probably truncated, or still being written
		return nil, fmt.Errorf("the template %s is empty", name)
	}
	t, err := template.New(name).Option("missingkey=zero").Funcs(new(execution).functions()).Parse(text)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the template: %w", err)
	}
	return &Template{t}, nil
}

// Render executes the template. An empty service gets a placeholder, so that its former servers leave the file. If the
// agent knows nothing that the template uses, Render fails instead.
func (t *Template) Render(source Source) (Result, error) {
	data := &snapshot{source: source, instances: map[lookup][]httpapi.ServiceInstance{}}
	e := newExecution(data)
	content, err := e.run(t)
	if err != nil {
		return Result{}, err
	}
	result := Result{Content: content}
	result.Unknown = slices.Sorted(maps.Keys(e.unknown))
	if empty := slices.Sorted(maps.Keys(e.empty)); len(empty) > 0 {
		result.Down = slices.DeleteFunc(slices.Clone(empty), func(name string) bool { return e.unknown[name] })
		problem := fmt.Sprintf("no instance of %s is serving", strings.Join(empty, " or "))
		hint := fmt.Sprintf("to handle this in the template, write {{serving %q %q}}", empty[0], orEmpty)
		if !data.knowsAnything() {
			return Result{Unknown: result.Unknown, Down: result.Down}, errors.New(problem + ", so the file is unchanged; " + hint)
		}
		result.Missing = fmt.Errorf("%s, so the file has the unreachable placeholder %s; %s", problem, placeholder.Addr, hint)
	}
	// Most altered tags are never printed. They matter only if the original text would give another file.
	if len(e.altered) > 0 {
		original := newExecution(data)
		original.verbatim = true
		if other, err := original.run(t); err != nil || !bytes.Equal(other, content) {
			e.warnAltered(content)
		}
	}
	result.Warnings = slices.Sorted(maps.Keys(e.warnings))
	if more := len(result.Warnings) - maxWarnings; more > 0 {
		result.Warnings = append(result.Warnings[:maxWarnings], fmt.Sprintf("%d more warnings", more))
	}
	return result, nil
}

const maxWarnings = 20

// snapshot remembers the agent's responses, so that a lookup gives the same result everywhere in a file.
type snapshot struct {
	source    Source
	instances map[lookup][]httpapi.ServiceInstance
	members   []httpapi.Member
	listed    bool // the template has called services
}

type lookup struct{ service, preferTag string }

// knowsAnything reports whether the agent has something to say about the file's content. If it knows no instance of any
// of the services, it may have restarted without its cluster, or a name is misspelled. Neither must empty the file.
func (s *snapshot) knowsAnything() bool {
	for _, instances := range s.instances {
		if len(instances) > 0 {
			return true
		}
	}
	return s.source.KnewServices || s.members != nil || s.listed
}

// execution is the state of one pass over a template.
type execution struct {
	data     *snapshot
	verbatim bool              // do not sanitize; the output is only compared
	empty    map[string]bool   // services that got the placeholder
	unknown  map[string]bool   // services that do not exist
	altered  map[string]string // the origin of each text that was sanitized
	warnings map[string]bool
}

func newExecution(data *snapshot) *execution {
	return &execution{
		data: data, empty: map[string]bool{}, unknown: map[string]bool{}, altered: map[string]string{},
		warnings: map[string]bool{},
	}
}

func (e *execution) run(t *Template) ([]byte, error) {
	bound, err := t.parsed.Clone()
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = bound.Funcs(e.functions()).Execute(&out, nil)
	return out.Bytes(), err
}

func (e *execution) warn(format string, args ...any) { e.warnings[fmt.Sprintf(format, args...)] = true }
