// Package bundle collects a bug report without secrets.
//
// Three layers keep them out. Files of keys and tokens are never copied. Service and task files keep only the values
// of keys that are known to be harmless. Every remaining text is searched for the secrets that those files and the
// environment contain, and for anything that looks like a credential.
package bundle

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext"
)

const (
	maxFile     = 4 << 20
	maxResponse = 32 << 20
	maxEvents   = 20000
	eventsSince = "168h"
	// partTimeout bounds each request, so that a hung agent still yields a bundle.
	partTimeout = 20 * time.Second
)

// routes are copied as JSON. Sessions and announcements are not among them: applications put anything there.
var routes = strings.Fields("info detector status members partitions links measurements journal history services leads")

// Sources say what to collect.
type Sources struct {
	Settings           *config.Settings
	TasksDir           string   // may be empty
	SecretFiles        []string // in addition to those that the settings name
	Env                []string
	API                *httpapi.Client
	NoAgent            error // why API is nil
	Version, Diagnosis any
}

type file struct {
	name string
	data []byte
}

type collector struct {
	files   []file
	missing []string
	secrets secrets
}

// Write creates or replaces a tar.gz file with mode 0600. It returns what could not be collected, as the bundle's
// MISSING.txt lists it.
func Write(ctx context.Context, path string, src Sources) (missing []string, err error) {
	c := &collector{secrets: secrets{}}
	c.addJSON("version.json", src.Version)
	c.addJSON("doctor.json", src.Diagnosis)
	c.configuration(src)
	if src.API == nil {
		c.add("the agent's status, history, log and profiles", nil, src.NoAgent)
	} else {
		c.agent(ctx, src.API)
	}
	c.systemJournal(ctx)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	scrub := c.secrets.scrubber()
	for _, m := range c.missing {
		missing = append(missing, scrub.text(m))
	}
	c.add("MISSING.txt", []byte(cmp.Or(strings.Join(c.missing, "\n"), "nothing")+"\n"), nil)
	var archive bytes.Buffer
	zip := gzip.NewWriter(&archive)
	w := tar.NewWriter(zip)
	for _, f := range c.files {
		data := scrub.file(f.name, f.data)
		header := tar.Header{Name: "heartbeat-bundle/" + f.name, Mode: 0o600, Size: int64(len(data)), ModTime: time.Now()}
		if err := w.WriteHeader(&header); err != nil {
			return nil, err
		}
		if _, err := w.Write(data); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(w.Close(), zip.Close()); err != nil {
		return nil, err
	}
	return missing, safepath.WriteFile(path, archive.Bytes(), 0o600)
}

func (c *collector) add(name string, data []byte, err error) {
	if err != nil {
		c.missing = append(c.missing, fmt.Sprintf("%s: %v", name, err))
		return
	}
	c.files = append(c.files, file{name, data})
}

func (c *collector) addJSON(name string, v any) {
	data, err := json.Marshal(v)
	c.add(name, data, err)
}

func (c *collector) configuration(src Sources) {
	s := src.Settings
	var shown bytes.Buffer
	err := config.Show(&shown, s.List())
	c.add("settings.txt", shown.Bytes(), err)
	c.secrets.fromEnvironment(src.Env)
	paths := append([]string{s.KeyringPath, s.API.TokenFile, s.API.TLSKey}, src.SecretFiles...)
	for _, grant := range slices.Concat(s.API.Read, s.API.App, s.API.Admin) {
		if path, ok := strings.CutPrefix(grant, "token:"); ok {
			paths = append(paths, path)
		}
	}
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return path == "" }) {
		data, err := usertext.ReadFile(path, maxFile)
		c.secrets.fromSecretFile(string(data))
		notGenerated := s.OwnKeyring && path == s.KeyringPath && errors.Is(err, fs.ErrNotExist)
		if err != nil && !notGenerated {
			c.add("the search for copies of the secret in "+path, nil, err)
		}
	}
	if _, instances := s.Instances.Walk(); instances != nil {
		data, err := c.secrets.dump(instances)
		c.add("services/in-the-configuration-file.txt", data, err)
	}
	for _, dir := range [][2]string{{"services", s.ServicesDir}, {"tasks", src.TasksDir}} {
		if dir[1] == "" {
			c.add(dir[0]+"/", nil, errors.New("no directory is set"))
			continue
		}
		entries, err := os.ReadDir(dir[1])
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			c.add(dir[0]+"/", nil, err)
		}
		for _, entry := range entries {
			if slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(entry.Name()))) {
				c.definitions(dir[0]+"/"+entry.Name()+".txt", filepath.Join(dir[1], entry.Name()))
			}
		}
	}
}

func (c *collector) definitions(name, path string) {
	data, err := usertext.ReadFile(path, maxFile)
	if err == nil {
		data, err = c.secrets.outline(data)
	}
	c.add(name, data, err)
}

func (c *collector) agent(ctx context.Context, api *httpapi.Client) {
	for _, route := range routes {
		data, err := get(ctx, api, "/v1/"+route)
		if route == "status" && err == nil {
			data, err = withoutReleaseErrors(data)
		}
		c.add(route+".json", data, err)
	}
	data, err := get(ctx, api, "/metrics")
	c.add("metrics.txt", data, err)
	for _, part := range [][2]string{{"log", "log.jsonl"}, {"goroutine", "goroutine.pprof"}, {"heap", "heap.pprof"}} {
		data, err := get(ctx, api, "/v1/debug/"+part[0])
		c.add(part[1], withoutApplicationText(data), err)
	}
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	var lines [][]byte
	dropped := 0
	opts := httpapi.EventOptions{Since: eventsSince, NoFollow: true, Include: []string{httpapi.EventAll}}
	err = api.Events(ctx, opts, func(ev httpapi.Event) error {
		if ev.Announcement != nil {
			ev.Announcement.Text, ev.Reason = redacted, ""
		}
		line, err := json.Marshal(ev)
		if lines = append(lines, append(line, '\n')); len(lines) > maxEvents {
			lines, dropped = lines[1:], dropped+1
		}
		return err
	})
	if c.add("events.jsonl", bytes.Join(lines, nil), err); dropped > 0 {
		c.add(fmt.Sprintf("%d older events", dropped), nil, fmt.Errorf("the limit is %d", maxEvents))
	}
}

func get(ctx context.Context, api *httpapi.Client, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	resp, err := api.Get(ctx, path, nil, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return nil, errors.New("the agent's release does not provide it")
	case resp.StatusCode != http.StatusOK:
		var problem httpapi.Problem
		_ = json.Unmarshal(data, &problem) // the status alone will do
		return nil, errors.New(strings.TrimSpace(resp.Status + " " + problem.Detail))
	case len(data) > maxResponse:
		return nil, fmt.Errorf("it is larger than %d bytes", maxResponse)
	}
	return data, err
}

// systemJournal has the log of earlier runs, and of an agent that does not start.
func (c *collector) systemJournal(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "journalctl", "--unit=heartbeat", "--lines=2000", "--output=cat", "--quiet", "--no-pager")
	data, err := cmd.Output()
	if err == nil && len(data) == 0 {
		err = errors.New("the unit heartbeat has no entries that this user may read")
	}
	c.add("journalctl.jsonl", withoutApplicationText(data), err)
}
