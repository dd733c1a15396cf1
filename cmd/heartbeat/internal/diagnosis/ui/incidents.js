// ---- incidents in the list of events. The server puts this into page.html's script, after status.js.
const episodes = new Map(), unfolded = new Set(); // the latest event of each incident, by its ID; the opened ones
const MAX_EPISODES = 200, EPISODE_MARGIN = 15e3;

function noteIncident(e) {
  const id = e.fields.incident;
  if (!episodes.has(id) || when(episodes.get(id)) <= when(e)) episodes.set(id, e);
  if (episodes.size > MAX_EPISODES) episodes.delete(episodes.keys().next().value);
  later();
}

// One entry for each incident. Member events say all about a failure of one or two.
function incidentFeed() {
  return [...episodes.values()].map(e => e.fields).filter(f => f.fault !== 'failed' || f.from_count > 2).map(f => {
    const began = ms(f.began), ended = f.ended ? ms(f.ended) : Infinity, seconds = Math.round(f.duration_ms / 1000);
    const named = [f.from_members, f.to_members].filter(Boolean).flatMap(list => list.split(' ')), inside = new Set(named);
    const partial = !named.length || named.length < Number(f.from_count) + Number(f.to_count || 0); // large groups are cut short
    const length = seconds < 120 ? seconds + ' s' : Math.round(seconds / 60) + ' min';
    const text = f.summary.replace(/ \(\d+ of \d+ links measured\)$/, '');
    const sole = !f.ended && report?.incidents?.length === 1 && inHeadline(text);
    return {
      id: f.incident, to: began, mark: f.ended ? 'left' : 'failed', text: sole ? 'The current incident began' : text, folded: [],
      because: (f.ended ? 'ended at ' + clock(ended) + ', after ' + length : 'ongoing') + (f.returns > 0 ? ', flapping' : ''),
      explains: o => o.to > began - EPISODE_MARGIN && o.to < ended + EPISODE_MARGIN && (partial || o.about.every(n => inside.has(n))),
    };
  });
}

// Moves each entry that is about some members' reachability into the incident that explains it.
function foldIntoIncidents(entries) {
  const incidents = incidentFeed().sort((a, b) => b.to - a.to), rest = [];
  for (const o of entries.sort((a, b) => b.to - a.to)) (o.about && incidents.find(i => i.explains(o))?.folded || rest).push(o);
  return [...incidents, ...rest].sort((a, b) => b.to - a.to);
}

function foldedEvents(o) {
  const box = el('details'), summary = el('summary', '', o.folded.length + (o.folded.length > 1 ? ' related events' : ' related event'));
  box.open = unfolded.has(o.id);
  summary.onclick = () => { if (!unfolded.delete(o.id)) unfolded.add(o.id); };
  box.append(summary, ...o.folded.map(e => el('small', '', clock(e.to) + ' ' + e.text)));
  return box;
}
