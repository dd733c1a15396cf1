package tasks

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/runners/virtualip"
	"heartbeat/gossip/usertext/yamltext"
)

// claim says that a task uses something that only one task can have: its name, a file or an address.
type claim struct{ what, task, place string }

// claims reads the tree itself, so that an invalid task counts too. Otherwise a mistake in shop.yaml would start the
// task of shop.old.yaml.
func (p *parser) claims(root *yaml.Node) (claims []claim) {
	for _, k := range kinds {
		for _, section := range values(root, k.section) {
			if section.Kind != yaml.MappingNode {
				continue
			}
			for pair := range slices.Chunk(section.Content, 2) {
				name, body := pair[0], pair[1]
				uses := append(k.resources(body), "the name "+name.Value)
				for _, what := range slices.Compact(slices.Sorted(slices.Values(uses))) {
					claims = append(claims, claim{what, name.Value, p.Place(name)})
				}
			}
		}
	}
	return claims
}

func (k *kind) resources(body *yaml.Node) (uses []string) {
	var addresses, devs []string
	switch k {
	case template:
		for _, path := range words(body, "file") {
			if path = strings.TrimSpace(path); filepath.IsAbs(path) {
				uses = append(uses, "the file "+realPath(path))
			}
		}
	case virtualIP:
		addresses, devs = words(body, "address"), words(body, "dev")
	case leader:
		if command := words(body, "command"); len(command) > 1 && filepath.Base(command[0]) == "heartbeat" && command[1] == "address" {
			addresses = command[2:]
		}
	}
	for i, text := range addresses {
		prefix, err := virtualip.ParseAddress(text)
		if err != nil {
			continue
		}
		what := "the address " + prefix.Addr().String()
		if prefix.Addr().IsLinkLocalUnicast() && len(devs) > 0 { // each link has its own
			what += " on " + devs[min(i, len(devs)-1)]
		}
		uses = append(uses, what)
	}
	return uses
}

// realPath is the file that render would replace. Its directory may be created later.
func realPath(path string) string {
	f, err := safepath.Resolve(path)
	if err != nil {
		return filepath.Clean(path)
	}
	defer f.Close()
	return f.Path
}

// values returns every value of a key, which an invalid mapping may repeat.
func values(mapping *yaml.Node, key string) (found []*yaml.Node) {
	if mapping == nil || mapping.Kind != yaml.MappingNode {
		return nil
	}
	for pair := range slices.Chunk(mapping.Content, 2) {
		if config.Canonical(pair[0].Value) == key {
			found = append(found, pair[1])
		}
	}
	return found
}

// words returns the texts of a key that has one value or a list.
func words(mapping *yaml.Node, key string) (texts []string) {
	for _, value := range values(mapping, key) {
		for _, item := range items(value) {
			texts = append(texts, yamltext.Text(item))
		}
	}
	return texts
}

// conflicts returns the names of all tasks that share something. None of them may run: which one is meant is unknown.
func conflicts(claims []claim) (names map[string]bool, problems []config.Problem) {
	names = map[string]bool{}
	firsts, reported := map[string]claim{}, map[[2]string]bool{}
	for _, c := range claims {
		first, taken := firsts[c.what]
		if !taken {
			firsts[c.what] = c
			continue
		}
		names[first.task], names[c.task] = true, true
		if pair := [2]string{first.place, c.place}; !reported[pair] {
			reported[pair] = true
			err := fmt.Errorf("task %.63s uses %.300s, as does task %.63s in %s", c.task, c.what, first.task, first.place)
			if c.task == first.task {
				err = fmt.Errorf("task %.63s is already declared in %s", c.task, first.place)
			}
			problems = append(problems, config.Problem{Source: c.place, Err: fmt.Errorf("%w; neither is loaded until you remove one", err)})
		}
	}
	return names, problems
}
