package tasks

import (
	"cmp"
	"slices"
	"strings"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/task"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/membership"
)

const (
	maxPages     = 16
	maxPerPage   = 64
	maxName      = 64
	maxText      = 160
	maxAddresses = 4
)

// bounded cuts all fields so that a task fits into a page.
func bounded(t task.Task) task.Task {
	clip := func(text string, limit int) string { return strings.ToValidUTF8(text[:min(len(text), limit)], "") }
	t.Name, t.Kind, t.Unknown = clip(t.Name, maxName), clip(t.Kind, 16), clip(t.Unknown, maxName)
	t.Schedule, t.Blocked, t.Failure = clip(t.Schedule, 100), clip(t.Blocked, maxText), clip(t.Failure, maxText)
	t.RunTimes, t.HostZone = clip(t.RunTimes, 24), clip(t.HostZone, 20)
	t.Addresses = slices.Clone(t.Addresses[:min(len(t.Addresses), maxAddresses)])
	for i, address := range t.Addresses {
		t.Addresses[i] = clip(address, 45)
	}
	return t
}

// encode returns up to maxPages entries. If the tasks need more, it omits healthy ones first.
func encode(tasks []task.Task) [][]byte {
	pages := paginate(tasks)
	if len(pages) <= maxPages {
		return pages
	}
	healthy := func(t task.Task) int {
		if t.Failure == "" && t.Unknown == "" && t.Missed == 0 && t.Kind != task.Runner {
			return 1
		}
		return 0
	}
	pages = paginate(slices.SortedStableFunc(slices.Values(tasks), func(a, b task.Task) int { return healthy(a) - healthy(b) }))
	return pages[:min(len(pages), maxPages)]
}

func paginate(tasks []task.Task) (pages [][]byte) {
	const listHeader = 3
	var page []task.Task
	used := listHeader
	for _, t := range tasks {
		t = bounded(t)
		size := len(pack.Encode(t))
		if used+size > board.MaxBody || len(page) == maxPerPage {
			pages, page, used = append(pages, pack.Encode(page)), nil, listHeader
		}
		page, used = append(page, t), used+size
	}
	if len(page) > 0 {
		pages = append(pages, pack.Encode(page))
	}
	return pages
}

// decode accepts untrusted input.
func decode(page []byte) (tasks []task.Task) {
	if pack.Decode(page, &tasks) != nil || len(tasks) > maxPerPage {
		return nil
	}
	for i, t := range tasks {
		tasks[i] = bounded(t)
	}
	return slices.DeleteFunc(tasks, func(t task.Task) bool { return t.Name == "" })
}

// tasksOf reads a member's entries. Those of its previous process count until the current one has posted any.
func tasksOf(shown []board.Shown, kind uint8) (tasks []task.Task) {
	current := slices.ContainsFunc(shown, func(s board.Shown) bool { return s.Kind == kind && !s.Old })
	for _, s := range shown {
		if s.Kind == kind && s.Old != current {
			tasks = append(tasks, decode(s.Body)...)
		}
	}
	return tasks
}

// All returns the tasks of all members that have not left, sorted by name. The result must not be changed.
func (r *Registry) All() []task.Declared {
	r.reading.Lock()
	defer r.reading.Unlock()
	view, slots := r.host.View(), r.host.Slots()
	if slots == r.slots && view.Version() == r.version {
		return r.declared
	}
	var hosts []task.Host
	for owner, shown := range slots.All() {
		for _, t := range tasksOf(shown, r.cfg.Kind) {
			switch m, known := view.Member(owner); {
			case !known || m.State == membership.Left || m.ForcedOut:
				continue
			case m.State == membership.Failed:
				t.Stopped, t.Blocked, t.Failure, t.Unknown = true, "the host has failed", "", ""
			}
			hosts = append(hosts, task.Host{Node: owner, Task: t})
		}
	}
	r.slots, r.version, r.declared = slots, view.Version(), nil
	if len(hosts) > 0 {
		r.declared = group(hosts, r.cfg.Leaders())
	}
	return r.declared
}

// group joins the declarations of one task. All kinds of leads share their names.
func group(hosts []task.Host, leaders map[string]string) (all []task.Declared) {
	namespace := func(h task.Host) string {
		if h.IsLead() {
			return ""
		}
		return h.Kind
	}
	compare := func(a, b task.Host) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(namespace(a), namespace(b)))
	}
	slices.SortStableFunc(hosts, compare)
	for i, h := range hosts {
		if i == 0 || compare(hosts[i-1], h) != 0 {
			all = append(all, task.Declared{})
		}
		d := &all[len(all)-1]
		if d.Hosts = append(d.Hosts, h); h.IsLead() {
			d.Leader = leaders[h.Name]
		}
	}
	return all
}

// RunnerOn reports whether the member's task runner is known from its reports.
func (r *Registry) RunnerOn(member string) bool {
	return slices.ContainsFunc(r.All(), func(d task.Declared) bool {
		return d.Task().Kind == task.Runner && d.Any(func(h task.Host) bool { return h.Node == member })
	})
}
