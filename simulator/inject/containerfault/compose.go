package containerfault

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext"
)

// maxComposeFile bounds the size of a Compose file, and of an env file.
const maxComposeFile = 16 << 20

// composeProject is what `docker compose` would select in the working directory. The zero value means that it would
// select nothing.
type composeProject struct {
	name  string
	files []string // absolute paths; the first one is in the project directory
	// dirs are the directories whose projects count under any name, because `docker compose -p` leaves no other trace.
	dirs []string

	services   map[string]bool // that the files declare
	incomplete bool            // a file could not be read, or includes others

	// deliberate says that the environment has changed the name. The files alone give the same name to every caller, so
	// they do not show which of the projects that were started from them this caller means.
	deliberate bool
	// err is why the name is unknown, and empty.
	err error
}

// findComposeProject returns the project of the working directory and the environment.
//
// Unlike Compose, it ignores a parent directory's file that has none of the services, if any are given. Otherwise a
// file in the home directory would block the command everywhere below it.
func findComposeProject(services []string) composeProject {
	caller := composeEnv{}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		caller[name] = value
	}
	c := loadComposeProject(caller, services)
	envFilesFail := c.err != nil && caller["COMPOSE_ENV_FILES"] != ""
	c.deliberate = envFilesFail || c.name != nameFromFiles(caller, services)
	return c
}

// nameFromFiles returns the project name without the caller's variables. One that the files require gets a placeholder,
// so that a required password does not look like a choice of the project.
func nameFromFiles(caller composeEnv, services []string) string {
	env := maps.Clone(caller)
	maps.DeleteFunc(env, func(name, _ string) bool { return name != "COMPOSE_FILE" && name != "COMPOSE_PATH_SEPARATOR" })
	for {
		c := loadComposeProject(env, services)
		missing, found := errors.AsType[*template.MissingRequiredError](c.err)
		if !found || caller[missing.Variable] == "" || env[missing.Variable] != "" {
			return c.name
		}
		env[missing.Variable] = "placeholder"
	}
}

// loadComposeProject follows the order of https://docs.docker.com/compose/how-tos/project-name/. The files are those of
// COMPOSE_FILE, or else the nearest default ones. The name is COMPOSE_PROJECT_NAME, or else the last name in the files,
// or else that of the project directory.
//
// compose-go's loader does the same, but linking it would cost every agent 3 MB of memory.
func loadComposeProject(env composeEnv, services []string) (c composeProject) {
	env = maps.Clone(env)
	workdir, _ := os.Getwd() // without one, no file is found
	listedByCaller := env["COMPOSE_FILE"]
	envErr := env.load(workdir)
	listed := env["COMPOSE_FILE"]
	if listed == "" {
		c.files = defaultComposeFiles(workdir)
	}
	for file := range strings.SplitSeq(listed, cmp.Or(env["COMPOSE_PATH_SEPARATOR"], string(os.PathListSeparator))) {
		if path, err := filepath.Abs(file); file != "" && err == nil {
			c.files = append(c.files, path)
		}
	}
	if len(c.files) == 0 {
		return composeProject{name: projectName(env["COMPOSE_PROJECT_NAME"]), err: envErr}
	}
	dir := filepath.Dir(c.files[0])
	c.err = cmp.Or(envErr, env.load(dir))
	declared, err := template.SubstituteWithOptions(c.read(), env.lookup, template.WithoutLogging)
	if err != nil && env["COMPOSE_PROJECT_NAME"] == "" {
		c.err = cmp.Or(c.err, fmt.Errorf("the name in the Compose file: %w", err))
	}
	if c.err == nil {
		c.name = cmp.Or(projectName(env["COMPOSE_PROJECT_NAME"]), projectName(declared), projectName(filepath.Base(dir)))
	}
	c.dirs = []string{dir}
	if listed == listedByCaller { // if .env points elsewhere, a project from here is not the one it means
		c.dirs = append(c.dirs, workdir)
	}
	inParent := listed == "" && dir != workdir
	if inParent && len(services) > 0 && !slices.ContainsFunc(services, c.mayHave) {
		return composeProject{}
	}
	return c
}

// projectName removes the characters that Compose removes.
func projectName(text string) string {
	return strings.TrimLeft(strings.Map(func(r rune) rune {
		if strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789_-", r) {
			return r
		}
		return -1
	}, strings.ToLower(text)), "_-")
}

// defaultComposeFiles returns the Compose file of dir or of its nearest parent, followed by its override file.
func defaultComposeFiles(dir string) []string {
	if file := firstFile(dir, "compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"); file != nil {
		return append(file, firstFile(dir,
			"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml")...)
	}
	if parent := filepath.Dir(dir); parent != dir {
		return defaultComposeFiles(parent)
	}
	return nil
}

// firstFile returns a list of at most one path.
func firstFile(dir string, names ...string) []string {
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return []string{filepath.Join(dir, name)}
		}
	}
	return nil
}

// read collects the services of the files, and returns the last project name that they declare.
func (c *composeProject) read() (name string) {
	c.services = map[string]bool{}
	for _, file := range c.files {
		data, _ := readRegularFile(file) // it then has no services
		hasServices := false
		for documents := yaml.NewDecoder(bytes.NewReader(data)); ; {
			var content struct {
				Name     string               `yaml:"name"`
				Include  []yaml.Node          `yaml:"include"`
				Services map[string]yaml.Node `yaml:"services"`
			}
			if err := documents.Decode(&content); err != nil {
				c.incomplete = c.incomplete || !hasServices || !errors.Is(err, io.EOF)
				break
			}
			for service := range content.Services {
				c.services[service] = true
			}
			hasServices = hasServices || content.Services != nil
			c.incomplete = c.incomplete || len(content.Include) > 0
			name = cmp.Or(content.Name, name)
		}
	}
	return name
}

// mayHave reports false only if the files are known to lack the service.
func (c composeProject) mayHave(service string) bool { return c.incomplete || c.services[service] }

// readRegularFile leaves a pipe alone, which could block.
func readRegularFile(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return usertext.ReadFile(path, maxComposeFile)
}

// composeEnv has the variables of the environment and of env files.
type composeEnv map[string]string

func (e composeEnv) lookup(name string) (string, bool) {
	value, found := e[name]
	return value, found
}

// envFiles returns the env files that Compose reads for a directory.
func (e composeEnv) envFiles(dir string) []string {
	if listed := e["COMPOSE_ENV_FILES"]; listed != "" {
		return strings.FieldsFunc(listed, func(r rune) bool { return r == ',' })
	}
	path := filepath.Join(dir, ".env")
	disabled, _ := strconv.ParseBool(e["COMPOSE_DISABLE_ENV_FILE"])
	if info, err := os.Stat(path); disabled || err != nil || info.IsDir() {
		return nil
	}
	return []string{path}
}

// load adds the variables of a directory's env files, except those that are set already.
func (e composeEnv) load(dir string) error {
	files := e.envFiles(dir)
	var text []byte // of all files, because a later one overrides the earlier ones and can refer to them
	for _, file := range files {
		data, err := readRegularFile(file)
		if err != nil {
			return err
		}
		text = append(append(text, data...), '\n')
	}
	found, err := dotenv.UnmarshalBytesWithLookup(text, e.lookup)
	if err != nil {
		return envFileError{files, err}
	}
	// Compose rejects such a name. Removing its other characters could leave nothing, or a password on the same line.
	if name := found["COMPOSE_PROJECT_NAME"]; projectName(name) != strings.ToLower(name) {
		return fmt.Errorf("%s: COMPOSE_PROJECT_NAME may have only a-z, 0-9, and after the first character - and _",
			strings.Join(files, " or "))
	}
	for name, value := range found {
		_, set := e[name]
		selectsEnvFiles := name == "COMPOSE_ENV_FILES" || name == "COMPOSE_DISABLE_ENV_FILE" // only the caller can
		if !set && !selectsEnvFiles {
			e[name] = value
		}
	}
	return nil
}

// envFileError leaves its cause out of the message, because that can quote a line, and so a password.
type envFileError struct {
	files []string
	cause error
}

func (e envFileError) Error() string {
	return strings.Join(e.files, " or ") + " is invalid, or needs a variable that is not set (see `docker compose config`)"
}

func (e envFileError) Unwrap() error { return e.cause }
