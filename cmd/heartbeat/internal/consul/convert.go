package consul

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"heartbeat/cmd/heartbeat/internal/services"
	"heartbeat/gossip/usertext"
)

const maxFileSize = 1 << 20

// Conversion is the result of Convert. Its messages quote keys from the files, which may contain any character.
type Conversion struct {
	// Services, encoded as JSON or YAML, are a service file.
	Services []json.RawMessage
	// Notes name the fields and settings that were ignored.
	Notes []string
	// Omitted names the services and checks that were left out, and why.
	Omitted []string
}

// Convert reads Consul's JSON configuration files, or bodies of registrations. A service is converted with all its
// checks or not at all, because without one it would get traffic while it is unhealthy.
func Convert(paths []string) (Conversion, error) {
	var c Conversion
	from := map[string]string{} // by instance ID
	for _, path := range paths {
		root, err := readFile(path)
		if err != nil {
			return Conversion{}, err
		}
		list := []*object{root}
		if _, bare := root.fields["name"]; !bare {
			list = root.objects("service", "services")
			for _, check := range root.objects("check", "checks") {
				c.Omitted = append(c.Omitted, fmt.Sprintf("%s: %s: heartbeat has no checks outside a service; "+
					"move it into the services that depend on it", path, strings.TrimSuffix(check.path, ".")))
			}
			if *root.err != nil {
				return Conversion{}, fmt.Errorf("%s: %w", path, *root.err)
			}
			if rest := root.rest(); len(rest) > 0 {
				c.Notes = append(c.Notes, fmt.Sprintf("%s: ignored the agent settings %s", path, strings.Join(rest, ", ")))
			}
		}
		for _, o := range list {
			o.err = new(error) // one service does not fail the others
			c.add(path, o, from)
		}
	}
	if len(c.Services)+len(c.Omitted) == 0 {
		return c, errors.New(`found no service definition: expected a "service" or "services" key`)
	}
	if err := validate(c.Services); len(c.Services) > 0 && err != nil {
		return Conversion{}, err
	}
	return c, nil
}

func readFile(path string) (*object, error) {
	if strings.EqualFold(filepath.Ext(path), ".hcl") {
		return nil, fmt.Errorf("%s: HCL is not supported; write the definitions as JSON", path)
	}
	text, err := usertext.ReadFile(path, maxFileSize)
	if err != nil {
		return nil, err
	}
	root, err := parseObject(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return root, nil
}

func (c *Conversion) add(path string, o *object, from map[string]string) {
	d, err := readDefinition(o)
	if err == nil {
		err = validate(d)
	}
	if first, twice := from[d.id()]; twice && err == nil {
		err = fmt.Errorf("%s already defines this ID", first)
	}
	about := fmt.Sprintf("%s: service %.128q", path, d.id())
	if err != nil {
		c.Omitted = append(c.Omitted, fmt.Sprintf("%s: %v", about, err))
		return
	}
	from[d.id()] = path
	data, _ := json.Marshal(d) // validate has encoded it
	c.Services = append(c.Services, data)
	if d.ttlStatus != "" && d.ttlStatus != critical {
		d.ignored = append(d.ignored, "the initial status of its TTL check")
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
