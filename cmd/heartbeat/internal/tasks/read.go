package tasks

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"heartbeat/cmd/heartbeat/internal/config"
)

// maxTasks bounds the processes of one runner.
const maxTasks = 256

// Declarations are the contents of a task directory.
type Declarations struct {
	// Tasks are the valid ones.
	Tasks []*Task
	// Ignored are the files whose names do not end in .yaml, .yml or .json, and that no task uses as a template.
	Ignored []string
}

// read returns the valid tasks even if there is an error, which is then a *config.Error.
func (o *Options) read() (Declarations, error) {
	var d Declarations
	dir, _, err := trusted(o.Dir)
	var entries []os.DirEntry
	if err == nil {
		entries, err = os.ReadDir(dir)
	}
	if err != nil {
		return d, config.Join(fmt.Errorf("cannot read the task directory: %w", err))
	}
	var problems []config.Problem
	places := map[string]string{}
	for _, entry := range entries {
		path := filepath.Join(o.Dir, entry.Name())
		if entry.IsDir() || strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		if !slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(path))) {
			d.Ignored = append(d.Ignored, path)
			continue
		}
		data, err := readTrusted(path)
		if err != nil {
			problems = append(problems, config.Problem{Err: fmt.Errorf("cannot read a task file: %w", err)})
			continue
		}
		tasks, wrong := parse(path, data, o.Flags)
		problems = append(problems, wrong...)
		for _, t := range tasks {
			if len(d.Tasks) == maxTasks {
				tooMany := config.Problem{Source: t.place, Err: fmt.Errorf("there are more than %d tasks", maxTasks)}
				return d, &config.Error{Problems: append(problems, tooMany)}
			}
			if first, twice := places[t.name]; twice {
				problems = append(problems, config.Problem{Source: t.place, Err: fmt.Errorf("task %s is already declared in %s", t.name, first)})
				continue
			}
			places[t.name] = t.place
			d.Tasks = append(d.Tasks, t)
		}
	}
	d.Ignored = slices.DeleteFunc(d.Ignored, func(path string) bool {
		return slices.ContainsFunc(d.Tasks, func(t *Task) bool { return t.source == path })
	})
	if len(problems) > 0 {
		return d, &config.Error{Problems: problems}
	}
	return d, nil
}
