package tasks

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"heartbeat/cmd/heartbeat/internal/config"
)

const (
	// maxTasks bounds the processes of one runner. The agent's limits on streams and leads must leave room for them.
	maxTasks = 256
	// maxJobs is the number of records that the voters keep. A job without one cannot run.
	maxJobs = 100
)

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
	var valid []*Task
	var claims []claim
	var broken []brokenFile
	var files []string
	byFile := map[string][]claim{}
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
			broken = append(broken, brokenFile{path: path})
			continue
		}
		tasks, claimed, wrong := parse(path, data, o.Flags)
		if files, byFile[path] = append(files, path), claimed; len(wrong) > 0 {
			broken = append(broken, brokenFile{path, string(data)})
		}
		valid, claims, problems = append(valid, tasks...), append(claims, claimed...), append(problems, wrong...)
	}
	conflicting, wrong := conflicts(claims)
	problems = slices.Concat(problems, wrong, shadowed(broken, files, byFile, conflicting))
	jobs := 0
	for _, t := range slices.DeleteFunc(slices.Clone(valid), func(t *Task) bool { return conflicting[t.name] }) {
		if len(d.Tasks) == maxTasks {
			problems = append(problems, config.Problem{Source: t.place, Err: fmt.Errorf("there are more than %d tasks", maxTasks)})
			break
		}
		if t.kind == job {
			if jobs++; jobs > maxJobs {
				problems = append(problems, config.Problem{Source: t.place,
					Err: fmt.Errorf("job %s is one too many: the voters record the runs of at most %d jobs", t.name, maxJobs)})
				continue
			}
		}
		d.Tasks = append(d.Tasks, t)
	}
	d.Ignored = slices.DeleteFunc(d.Ignored, func(path string) bool {
		return slices.ContainsFunc(valid, func(t *Task) bool { return t.source == path })
	})
	if len(problems) > 0 {
		return d, &config.Error{Problems: problems}
	}
	return d, nil
}
