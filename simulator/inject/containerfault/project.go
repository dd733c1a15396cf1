package containerfault

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"heartbeat/simulator/inject/docker"
)

// projectChoice selects the project in which names are services.
type projectChoice struct {
	named    string           // by the user
	self     docker.Container // that this process runs in, or the zero value
	compose  composeProject
	services []docker.Summary // of all projects
}

func (h *Host) projectChoice(names []string, all []docker.Summary) projectChoice {
	if h.project != "" {
		return projectChoice{named: h.project}
	}
	services := slices.DeleteFunc(slices.Clone(all), func(s docker.Summary) bool { return !s.IsService() })
	return projectChoice{self: *h.self, compose: findComposeProject(names), services: services}
}

// choose returns the first of these, or "" if there is none:
//
//  1. the project that the user has named
//  2. the project of this process's container, unless that may be a CI runner
//  3. the only running project that has one of the services and could be meant
//
// It fails if several could be meant, because a fault in the wrong one leaves a test green.
func (c projectChoice) choose(names []string) (string, error) {
	own := docker.ProjectOf(c.self.Config.Labels)
	switch {
	case c.named != "":
		return c.named, nil
	case c.inOwnProject():
		return own, nil
	}
	var running, meant []string
	for _, s := range c.services {
		project := s.Labels[docker.ProjectLabel]
		if !slices.Contains(names, s.Labels[docker.ServiceLabel]) || !c.runs(project) {
			continue
		}
		running = append(running, project)
		if !c.foreign(s.Labels) {
			meant = append(meant, project)
		}
	}
	running, meant = sortedNames(running), sortedNames(meant)
	selected := c.compose.name
	switch {
	case len(running) == 0: // the names may be those of containers
		return "", nil
	case c.compose.err != nil && (c.compose.deliberate || len(running) > 1):
		return "", fmt.Errorf("cannot tell which project Compose would select: %w; fix that, or pass --project (running: %s)",
			c.compose.err, strings.Join(running, ", "))
	case c.compose.deliberate && slices.Contains(running, selected):
		return selected, nil
	case c.compose.deliberate:
		return "", fmt.Errorf("the environment selects the Compose project %s, which does not run these services: "+
			"start it, or pass --project (running: %s)", selected, strings.Join(running, ", "))
	case len(meant) == 0:
		return "", nil
	case len(c.compose.files) == 0 && slices.Contains(meant, selected): // .env names it, and no file has started another
		return selected, nil
	case slices.Contains(running, own): // a test container can look like a runner
		meant = sortedNames(append(meant, own))
	}
	if len(meant) > 1 {
		return "", fmt.Errorf("several Compose projects have these services (%s): choose one with --project",
			strings.Join(meant, ", "))
	}
	return meant[0], nil
}

// inOwnProject reports whether this process runs in a container of `compose run`, or in a service that sees no other
// project's files. A development or test container sees its own repository's, under a path from which Compose would
// derive another name.
func (c projectChoice) inOwnProject() bool {
	labels := c.self.Config.Labels
	if docker.ProjectOf(labels) == "" {
		return false
	}
	if docker.IsOneOff(labels) || len(c.compose.files) == 0 || c.compose.services[labels[docker.ServiceLabel]] {
		return true
	}
	onHost := c.self.HostPath(c.compose.files[0])
	ownDir, dir := labels[docker.DirectoryLabel], filepath.Dir(onHost)
	switch {
	case slices.Contains(configFiles(labels), onHost), dir == ownDir:
		return true
	case onHost != "" && !strings.HasPrefix(ownDir, dir+"/"):
		return false
	}
	// The file is a copy, or lies above the container's own. Only a project that was started from it shows a runner.
	return !slices.ContainsFunc(c.services, func(s docker.Summary) bool { return c.fromFiles(s.Labels) })
}

// configFiles returns the Compose files that a container was started from. Compose 1 records relative paths.
func configFiles(labels map[string]string) (files []string) {
	for file := range strings.SplitSeq(labels[docker.FilesLabel], ",") {
		if !filepath.IsAbs(file) {
			file = filepath.Join(labels[docker.DirectoryLabel], file)
		}
		if filepath.IsAbs(file) {
			files = append(files, file)
		}
	}
	return files
}

func (c projectChoice) runs(project string) bool {
	return slices.ContainsFunc(c.services, func(s docker.Summary) bool {
		return s.Labels[docker.ProjectLabel] == project && !s.Stopped()
	})
}

// foreign reports whether a container with these labels belongs to the project of another directory.
func (c projectChoice) foreign(labels map[string]string) bool {
	project := labels[docker.ProjectLabel]
	switch {
	case len(c.compose.files) == 0, project == c.compose.name, c.inOwnProject():
		return false
	case labels[docker.DirectoryLabel] == "":
		// Compose has not started it, so it is not the service that the file declares. Any other name is unambiguous.
		return c.compose.services[labels[docker.ServiceLabel]]
	}
	return !c.startedHere(project)
}

func (c projectChoice) startedHere(project string) bool {
	return slices.ContainsFunc(c.services, func(s docker.Summary) bool {
		return s.Labels[docker.ProjectLabel] == project && c.fromFiles(s.Labels)
	})
}

// fromFiles reports whether a container with these labels was started from the Compose files or their directories.
func (c projectChoice) fromFiles(labels map[string]string) bool {
	if len(c.compose.files) == 0 {
		return false
	}
	return hasFile(c.compose.dirs, labels[docker.DirectoryLabel]) || hasFile(configFiles(labels), c.compose.files[0])
}

// hasFile reports whether one of the paths leads to the same file or directory as path.
func hasFile(paths []string, path string) bool {
	wanted, err := os.Stat(path)
	return err == nil && slices.ContainsFunc(paths, func(other string) bool {
		info, err := os.Stat(other)
		return err == nil && os.SameFile(wanted, info)
	})
}

// checkContainer refuses another project's container whose name is a service of the Compose file. With
// `container_name: db` over there, db would otherwise select it whenever the user's own project is down.
func (c projectChoice) checkContainer(name string, container docker.Container) error {
	project := docker.ProjectOf(container.Config.Labels)
	if project != "" && c.foreign(container.Config.Labels) && c.compose.services[name] {
		return c.foreignError(name, append(c.projectsWith(name).foreign, project))
	}
	return nil
}

// candidates are the projects that have a service.
type candidates struct {
	running, stopped []string // that could be meant
	foreign          []string // running ones of other directories
}

func (c projectChoice) projectsWith(service string) (found candidates) {
	for _, s := range c.services {
		project := s.Labels[docker.ProjectLabel]
		switch foreign := c.foreign(s.Labels); {
		case s.Labels[docker.ServiceLabel] != service:
		case !foreign && c.runs(project):
			found.running = append(found.running, project)
		case !foreign:
			found.stopped = append(found.stopped, project)
		case c.runs(project):
			found.foreign = append(found.foreign, project)
		}
	}
	return found
}

// explainMissing returns an error if the name is a service of a project that did not count.
func (c projectChoice) explainMissing(name string) error {
	switch found := c.projectsWith(name); {
	case len(found.running) > 0:
		return fmt.Errorf("%s is a service of another Compose project: pass %s to use that",
			name, projectFlags(slices.Concat(found.running, found.foreign)))
	case len(found.stopped) > 0:
		return fmt.Errorf("cannot partition %s: the Compose project %s is not running: start it",
			name, strings.Join(sortedNames(found.stopped), " or "))
	case len(found.foreign) > 0:
		return c.foreignError(name, found.foreign)
	}
	return nil
}

func (c projectChoice) foreignError(name string, projects []string) error {
	if !c.compose.mayHave(name) {
		return fmt.Errorf("%s has no service %s: pass %s to use that project of another directory",
			c.compose.files[0], name, projectFlags(projects))
	}
	return fmt.Errorf("no running project of %s has the service %s: start it with `docker compose up -d`, "+
		"or pass %s to use that project of another directory", c.compose.files[0], name, projectFlags(projects))
}

// projectFlags names every candidate, because a user would take a single one for the right one.
func projectFlags(projects []string) string {
	return "--project " + strings.Join(sortedNames(projects), " or --project ")
}
