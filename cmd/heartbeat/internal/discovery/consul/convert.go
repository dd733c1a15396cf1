package consul

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
)

const (
	maxFileSize = 1 << 20
	// maxChecks bounds the top-level checks of a file.
	maxChecks = 4096
)

// Conversion is the result of Convert. Its messages quote keys from the files, which may contain any character.
type Conversion struct {
	// Services, encoded as JSON or YAML, are a service file.
	Services []json.RawMessage
	// Notes name the fields and settings that were ignored.
	Notes []string
	// Omitted names the services and checks that were left out, and why.
	Omitted []string
}

// Convert reads Consul's configuration files in JSON or HCL, or bodies of registrations. A service is converted with
// all its checks or not at all, because without one it would get traffic while it is unhealthy. That includes the
// top-level checks that name it. A directory stands for its configuration files.
func Convert(paths []string) (Conversion, error) {
	paths, err := expand(paths)
	if err != nil {
		return Conversion{}, err
	}
	c := converter{checks: map[string][]*object{}, defined: map[string]bool{}, ids: map[string]string{},
		ttlIDs: map[string]string{}}
	for _, path := range paths { // all of them first, because a check may name a service of any file
		if err := c.read(path); err != nil {
			return Conversion{}, err
		}
	}
	for _, s := range c.services {
		s.err = new(error) // one service does not fail the others
		c.add(s.file, s.object)
	}
	c.reportLostChecks()
	if len(c.Services)+len(c.Omitted) == 0 {
		return c.Conversion, errors.New(`found no service definition: expected a "service" or "services" key ` +
			"in a .hcl or .json file")
	}
	if err := validate(c.Services); len(c.Services) > 0 && err != nil {
		return Conversion{}, err
	}
	return c.Conversion, nil
}

// expand replaces each directory with the files that Consul's -config-dir reads: *.hcl and *.json, by name.
func expand(paths []string) (files []string, err error) {
	isDir := func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.IsDir()
	}
	for _, path := range paths {
		if !isDir(path) {
			files = append(files, path)
			continue
		}
		entries, err := os.ReadDir(path)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			file := filepath.Join(path, entry.Name())
			if ext := strings.ToLower(filepath.Ext(file)); (ext == ".hcl" || ext == ".json") && !isDir(file) {
				files = append(files, file)
			}
		}
	}
	return files, nil
}

type converter struct {
	Conversion
	services []fileService
	checks   map[string][]*object // top-level ones, by the service ID that they name; "" for checks of the node
	defined  map[string]bool      // instance IDs, including those that were left out
	ids      map[string]string    // the file of each converted instance
	ttlIDs   map[string]string    // the converted instance that has each TTL check ID
}

type fileService struct {
	*object
	file string
}

// read collects the services and top-level checks of a file.
func (c *converter) read(path string) error {
	root, err := readFile(path)
	if err != nil {
		return err
	}
	var list, checks []*object
	switch {
	case root.has("service_id") || root.has("interval") || root.has("ttl"): // the registration of a check
		root.path, checks = "check.", []*object{root}
	case root.has("name"):
		list = []*object{root}
	default:
		list, checks = root.objects("service", "services"), root.objects("check", "checks")
		if rest := root.rest(); len(rest) > 0 {
			c.Notes = append(c.Notes, fmt.Sprintf("%s: ignored the agent settings %s", path, strings.Join(rest, ", ")))
		}
	}
	if len(c.services)+len(list) > gossip.MaxServices {
		return fmt.Errorf("%s: there are more than %d services; convert the files of one host", path, gossip.MaxServices)
	}
	if len(checks) > maxChecks {
		return fmt.Errorf("%s: there are more than %d checks; convert the files of one host", path, maxChecks)
	}
	for _, o := range list {
		c.services = append(c.services, fileService{o, path})
	}
	for _, check := range checks {
		id := check.text("service_id")
		check.path = path + ": " + check.path
		c.checks[id] = append(c.checks[id], check)
	}
	if *root.err != nil {
		return fmt.Errorf("%s: %w", path, *root.err)
	}
	return nil
}

// reportLostChecks names the top-level checks that belong to none of the services.
func (c *converter) reportLostChecks() {
	for _, id := range slices.Sorted(maps.Keys(c.checks)) {
		reason := fmt.Sprintf("no file defines its service %.128q; convert both in one command", id)
		if id == "" {
			reason = "heartbeat has no checks outside a service; give it a service_id, or copy it into each service"
		} else if c.defined[id] {
			continue
		}
		for _, check := range c.checks[id] {
			c.Omitted = append(c.Omitted, strings.TrimSuffix(check.path, ".")+": "+reason)
		}
		if id == "" && len(c.ids) > 0 { // in Consul, a failing check of the node stops the traffic of all its services
			c.Omitted[len(c.Omitted)-1] += ". Converted without it: " + strings.Join(slices.Sorted(maps.Keys(c.ids)), ", ")
		}
	}
}

func readFile(path string) (*object, error) {
	text, err := usertext.ReadFile(path, maxFileSize)
	if err != nil {
		return nil, err
	}
	// No HCL file begins as JSON does, and HashiCorp's library also reads JSON from a file named .hcl.
	start := bytes.TrimSpace(text)
	if !strings.EqualFold(filepath.Ext(path), ".json") && (len(start) == 0 || start[0] != '{' && start[0] != '[') {
		if text, err = hclToJSON(text); err != nil && !strings.EqualFold(filepath.Ext(path), ".hcl") {
			return nil, fmt.Errorf("%s: not valid JSON, and %w", path, err)
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	root, err := parseObject(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return root, nil
}

func (c *converter) add(path string, o *object) {
	d, err := readDefinition(o, c.checks)
	c.defined[d.id()] = true
	if err == nil {
		err = validate(d)
	}
	if first, twice := c.ids[d.id()]; twice && err == nil {
		err = fmt.Errorf("%s already defines this ID", first)
	}
	if owner, twice := c.ttlIDs[d.ttlID]; twice && d.ttlID != "" && err == nil {
		err = fmt.Errorf("service %q already has the check ID %.128q; give each check its own", owner, d.ttlID)
	}
	about := fmt.Sprintf("%s: service %.128q", path, d.id())
	if err != nil {
		c.Omitted = append(c.Omitted, fmt.Sprintf("%s: %v", about, err))
		return
	}
	c.ids[d.id()], c.ttlIDs[d.ttlID] = path, d.id()
	data, _ := json.Marshal(d) // validate has encoded it
	c.Services = append(c.Services, data)
	if d.ttlStatus != "" && d.ttlStatus != critical {
		d.ignored = append(d.ignored, "the initial status of its TTL check")
	}
	if slices.ContainsFunc(d.Checks, func(c check) bool {
		return c.origin.Name != "" || c.TTL == "" && !strings.HasPrefix(c.origin.ID, "service:")
	}) {
		d.ignored = append(d.ignored, "check names, and the IDs of checks other than TTL checks")
	}
	if len(d.ignored) > 0 {
		c.Notes = append(c.Notes, fmt.Sprintf("%s: ignored %s", about, strings.Join(d.ignored, ", ")))
	}
	for _, difference := range d.differences {
		c.Notes = append(c.Notes, about+": "+difference)
	}
}

// validate reads the result as the agent will.
func validate(file any) error {
	data, err := json.Marshal(file)
	if err != nil {
		return err
	}
	if problems := services.Validate(data); len(problems) > 0 {
		return problems[0].Err
	}
	return nil
}
