package promises

import (
	"path/filepath"
	"testing"

	"go.yaml.in/yaml/v4"
)

// TestCompose keeps the services of docker-compose.yml.
func TestCompose(t *testing.T) {
	var file struct {
		Services map[string]any `yaml:"services"`
	}
	if err := yaml.Unmarshal(read(t, filepath.Join(repository(t), "docker-compose.yml")), &file); err != nil {
		t.Fatal(err)
	}
	var services []string
	for name := range file.Services {
		services = append(services, name)
	}
	keep(t, "compose", services, among(services))
}
