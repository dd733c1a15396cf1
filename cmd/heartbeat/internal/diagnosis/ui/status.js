// ---- the cluster's status: problems, services, leads, jobs and sessions. The server puts this into page.html's script.
let report = null; // the latest response of /v1/status
let reportFailed = false, reportDue = 0, reportAsked = 0, allWork = false;
const activity = new Map(); // events about services, leads and announcements, by ID
const MAX_ACTIVITY = 5000, PROBLEMS_PER_CODE = 3, WORK_ROWS = 12;
// A simulation is not asked: the requests would be traffic that the scenario does not have.
const hasStatus = () => !!info && simulated === false;

// Each request makes the agent ask every member, so a large cluster and a hidden tab are asked less often.
async function pollStatus() {
  const pause = Math.max(document.hidden ? 30000 : 3000, members.size * 10);
  if (hasStatus() && Date.now() >= Math.min(reportDue || Infinity, reportAsked + pause)) {
    reportDue = 0;
    if (!report || reportFailed) recallActivity().catch(() => {}); // at the start, and when the agent is back
    try { report = await ask('/v1/status', 30000); reportFailed = false; } catch (e) { reportFailed = true; }
    reportAsked = Date.now(); later();
  }
  if (!closed) setTimeout(pollStatus, 200);
}
// The finding of `heartbeat partitions` for the page's agents. A simulation shows the ground truth instead.
let finding = null;
async function pollPartition() {
  if (simulated === false && !document.hidden) {
    const before = finding?.summary;
    try { finding = await (await get('/partition', AbortSignal.timeout(5000))).json(); } catch (e) { finding = null; }
    if (finding?.summary !== before) later();
  }
  if (!closed) setTimeout(pollPartition, Math.max(1000, members.size * 10));
}
function statusChanged() { reportDue ||= Math.max(Date.now(), reportAsked + Math.max(500, members.size * 5)); }

function noteActivity(e) {
  if (e.kind === 'incident') { noteIncident(e); return; }
  // After a restart, an agent reports each instance without its earlier state. That ends an outage of the last run.
  if (e.service?.before && !serviceChange(e)) return;
  activity.set(e.id, e);
  if (activity.size > MAX_ACTIVITY) activity.delete(activity.keys().next().value);
  later();
}
const isActivity = e => Boolean(e.service || e.announcement || e.node);
async function recallActivity() { // includes earlier runs of the agent
  if (!hasStatus()) return;
  const read = async query => {
    const r = await get('/agents/' + viewer + '/v1/events?follow=false&' + query, AbortSignal.timeout(30000));
    return (await r.text()).split('\n').filter(line => line.startsWith('data: ')).map(line => JSON.parse(line.slice(6)));
  };
  (await read('since=1h&include=all')).filter(isActivity).forEach(noteActivity);
  (await read('since=24h&include=all')).filter(e => e.kind === 'incident').forEach(noteIncident);
}
const inOrder = () => [...activity.values()].sort((a, b) => when(a) - when(b));

const trouble = state => ({draining: 'left', failing: 'suspect', lost: 'suspect'})[state] || '';
// What a service event means for the timeline; null for a routine one.
function serviceChange({service: s}) {
  const before = trouble(s.before), after = s.gone ? '' : trouble(s.state);
  if (before === after) return null;
  if (after) return after === 'left' ? {verb: 'drained', mark: 'left'} : {verb: 'unhealthy', mark: 'failed'};
  if (s.gone) return {verb: 'removed', mark: 'left'};
  return {verb: before === 'left' ? 'undrained' : 'healthy again', mark: 'alive'};
}
const isFailover = e => e.fields.state === 'acquired' && !['first', 'released', 'moved'].includes(e.fields.cause);

// The headline when all members are up but that is not the whole truth; otherwise ''.
function statusHeadline() {
  if (simulated) return '';
  if (reportFailed) return 'The cluster’s status is unknown';
  if (!report) return 'Checking the cluster…';
  if (report.ok) return '';
  const parts = [['critical', 'critical problem'], ['warning', 'warning']].filter(([s]) => counted(s)).map(([s, noun]) => counted(s) + ' ' + noun + (counted(s) > 1 ? 's' : ''));
  return parts.join(' and ') || 'The status is incomplete';
}
const counted = severity => (report?.problems || []).filter(p => p.severity === severity).length;
const statusColor = () => (counted('critical') ? 't-failed' : reportFailed || report?.ok === false ? 't-suspect' : '');
// One line for each distinct reason, as in "n1 and n2: HTTP 503".
const byReason = (list, reason) => [...Map.groupBy(list.filter(reason), reason)].map(([text, l]) => names([...new Set(l.map(h => short(h.node)))]) + ': ' + text);

// The page says an incident once: the lists refer to the headline if it has the sentence.
const inHeadline = text => $('headline').textContent.includes(plain(text));
function problems() {
  const box = $('problems'), items = [];
  for (const [, list] of Map.groupBy(report?.problems || [], p => p.severity + p.code)) {
    const shown = list.length > PROBLEMS_PER_CODE + 1 ? list.slice(0, PROBLEMS_PER_CODE) : list;
    items.push(...shown.map(p => (inHeadline(p.message) && p.command ? {...p, message: 'Next:'} : p)));
    if (shown !== list) items.push({...list[0], message: list.length - shown.length + ' more like this', command: 'heartbeat status --format json', run_on: ''});
  }
  const suggested = new Set();
  items.forEach((p, i) => { // a command appears once
    const next = p.command + ' ' + (p.run_on || '');
    if (suggested.has(next) && p.message !== 'Next:') items[i] = {...p, command: '', run_on: ''};
    suggested.add(next);
  });
  const drawn = JSON.stringify(items.map(p => [p.severity, p.message, p.command, p.run_on]));
  const ageless = text => text?.replace(/[\d.]+[smhd]\b/g, ''), selection = getSelection();
  const selected = !selection.isCollapsed && box.contains(selection.anchorNode);
  if (box.drawn === drawn || selected && ageless(box.drawn) === ageless(drawn)) return; // redrawing would end a selection
  box.drawn = drawn; box.hidden = !items.length;
  box.replaceChildren(...items.map(p => {
    const li = el('li', p.severity === 'advice' ? 'soft' : ''), text = el('div'), label = el('span', 'severity');
    const mark = {critical: 'failed', advice: 'left'}[p.severity] || 'suspect';
    li.dataset.code = p.code; li.dataset.severity = p.severity;
    label.append(el('i', 'g ' + mark), ' ', el('span', 't-' + mark, p.severity));
    text.append(...p.message.split('`').map((part, i) => el(i % 2 ? 'i' : 'span', '', part)), ' ');
    if (p.command) text.append(el('code', '', p.command));
    if (p.run_on) text.append(' ', el('span', 'soft', 'on ' + short(p.run_on)));
    li.append(label, text);
    return li;
  }));
}

// A row's spans are [from, to, class, title], and its marks are [time, class, label, title].
function serviceRow(s, events) {
  const spans = [], open = new Map();
  for (const e of events) {
    const i = e.service, key = i.node + '/' + i.id, was = open.get(key) || (trouble(i.before) && [0, 0, trouble(i.before), i.node + ' ' + i.before]);
    if (was) spans.push([was[0], when(e), was[2], was[3]]);
    if (!i.gone && trouble(i.state)) open.set(key, [when(e), Infinity, trouble(i.state), i.node + ' ' + i.state]); else open.delete(key);
  }
  // The report is the authority on the present: an event may be missing, or older than the window.
  for (const [cls, count, title] of [['left', s.draining, 'draining'], ['suspect', s.total - s.healthy - s.draining, 'unhealthy']]) {
    const going = [...open.values()].filter(span => span[2] === cls);
    if (count) spans.push(...(going.length ? going : [[now() - 1, Infinity, cls, title]]).map(([a, b, , t]) => [a, b, cls === 'suspect' && !s.healthy ? 'failed' : cls, t]));
  }
  const mark = s.healthy === s.total ? 'alive' : s.healthy + s.draining === s.total && (s.healthy || s.total === 1) ? 'left' : s.healthy ? 'suspect' : 'failed';
  const unhealthy = s.unhealthy?.instances || [], more = s.total - s.healthy - s.draining - unhealthy.length;
  const detail = [[s.draining && s.draining + ' draining', s.fail_open && 'fails open'].filter(Boolean).join(', '),
    ...byReason(unhealthy, i => i.state + (i.reason ? ' (' + i.reason + ')' : '')), unhealthy.length && more > 0 && more + ' more'];
  return {kind: 'service', name: s.name, mark, state: s.healthy + '/' + s.total + ' healthy', detail, spans: [[0, Infinity, 'alive', ''], ...spans], marks: []};
}
const vacantSince = new Map(); // by lead, as far as this page saw it: a leader that is killed reports no end
function leadRow(l, events) {
  const marks = events.filter(e => e.fields.state === 'acquired').map(e => [when(e), isFailover(e) ? 'failover' : 'handover', short(e.node), e.reason]);
  const spans = events.map((e, i) => [when(e), events[i + 1] ? when(events[i + 1]) : Infinity, e.fields.state === 'acquired' ? 'alive' : l.run ? '' : 'suspect', e.reason]);
  if (events.length ? events[0].fields.cause !== 'first' && !l.run : l.holder) spans.unshift([0, events.length ? when(events[0]) : Infinity, 'alive', '']);
  if (l.holder) vacantSince.delete(l.name); else if (!vacantSince.has(l.name)) vacantSince.set(l.name, ms(report.at));
  if (!l.holder && spans.length) spans.at(-1)[1] = vacantSince.get(l.name);
  if (!l.holder && !l.run && !l.schedule && l.reason) spans.push([vacantSince.get(l.name), Infinity, 'failed', l.reason]);
  const bad = report.problems.some(p => p.args?.lead === l.name), row = {name: l.name, spans: spans.filter(s => s[2]), marks};
  const hosts = byReason(l.hosts || [], h => h.reason), overdue = l.missed || l.run?.overdue;
  if (!l.run && l.schedule) return {...row, kind: 'job', mark: bad ? 'failed' : 'left', state: overdue ? 'overdue' : 'not run yet', detail: [l.schedule, ...hosts]};
  if (!l.run) {
    const critical = report.problems.some(p => p.args?.lead === l.name && p.severity === 'critical');
    const first = l.holder ? l.waiting.length ? 'standby: ' + names(l.waiting.map(short)) : 'no standby' : hosts.length && l.cause === 'no_candidate' ? '' : l.reason;
    return {...row, kind: 'lead', mark: critical ? 'failed' : bad ? 'suspect' : l.holder ? 'alive' : 'left', state: l.holder ? 'on ' + short(l.holder) : 'no leader', detail: [first, ...hosts]};
  }
  const at = l.run.ended || l.run.started;
  const detail = ['on ' + short(l.run.node), l.run.exit_code && 'exit code ' + l.run.exit_code, at && since(ms(at))].filter(Boolean).join(', ');
  return {...row, kind: 'job', mark: bad ? 'failed' : 'alive', state: overdue ? 'overdue' : l.run.state, detail: [detail, ...hosts]};
}
function templateRow(t) { // no event records a template's past
  const current = t.hosts.filter(h => !h.reason).length, mark = t.served ? 'alive' : current ? 'suspect' : 'failed';
  return {kind: 'template', name: t.name, mark, state: current + '/' + t.hosts.length + ' current', detail: byReason(t.hosts, h => h.reason), spans: [], marks: []};
}
function drawWorkRow(row) {
  const r = el('tr'), name = el('td'), state = el('td'), cell = el('td'), band = el('span', 'band');
  const from = now() - HOUR, start = horizon(), end = word(), percent = t => (t / HOUR * 100).toFixed(2) + '%';
  r.dataset[row.kind] = row.name;
  name.append(el('span', '', row.name), el('small', 'soft', row.kind)); name.title = plain(row.name);
  state.append(el('i', 'g ' + row.mark), ' ', el('span', row.mark === 'alive' ? 'soft' : 't-' + row.mark, row.state));
  for (const [a, b, cls, title] of row.spans) {
    const left = Math.max(a, start), right = Math.min(b, end); if (right < left) continue;
    const i = band.appendChild(el('i', cls)); i.style.left = percent(left - from); i.style.width = percent(right - left); i.title = plain(title);
  }
  const marks = row.marks.filter(m => m[0] >= start);
  marks.forEach(([t, cls, label, title], n) => {
    const i = band.appendChild(el('i', cls)), room = ((marks[n + 1]?.[0] ?? end) - t) / HOUR * $('work-axis').clientWidth;
    i.style.left = percent(t - from); i.title = plain(clock(t) + ' ' + title);
    if (room > label.length * 7 + 10) i.append(el('span', '', label));
  });
  const details = el('td', 'tags soft');
  details.append(...row.detail.filter(Boolean).slice(0, 5).map(text => el('span', '', text.replaceAll('`', ''))));
  cell.append(band); r.append(name, state, cell, details);
  return r;
}
function work() {
  const events = Map.groupBy(inOrder(), e => (e.service ? 'service ' + e.service.name : e.kind === 'lead' ? 'lead ' + e.fields.lead : ''));
  const all = !report ? [] : [
    ...report.leads.map(l => leadRow(l, events.get('lead ' + l.name) || [])),
    ...report.services.map(s => serviceRow(s, events.get('service ' + s.name) || [])),
    ...(report.tasks || []).filter(t => t.kind === 'template').map(templateRow),
  ];
  const voting = report?.voters.filter(v => v.answers && !v.reason).length, facts = [];
  if (report?.voters.length) facts.push(voting + ' of ' + report.voters.length + ' voters are voting');
  if (report?.sessions || report?.pending_releases) facts.push('sessions: ' + report.sessions + ' open, ' + report.pending_releases + ' pending release');
  $('work').hidden = !all.length && !facts.length; $('work-table').hidden = !all.length;
  put($('work-facts'), facts.join(' · '));
  const shown = allWork || all.length <= WORK_ROWS ? all : all.toSorted((a, b) => rank[a.mark] - rank[b.mark]).slice(0, WORK_ROWS);
  $('body').style.setProperty('--work-name', Math.min(16, Math.max(9, ...shown.map(row => row.name.length + row.kind.length))) + 'ch');
  $('work-rows').replaceChildren(...shown.map(drawWorkRow));
  $('more-work').hidden = shown.length === all.length; put($('more-work'), 'Show all ' + all.length);
  axis($('work-axis'));
}
$('more-work').onclick = () => { allWork = true; draw(); };

// Entries for the list of events, newest first: {to, mark, text, because, about}.
function activityFeed() {
  const list = [], latest = new Map(), acquired = new Map();
  for (const e of inOrder().reverse()) {
    const t = when(e);
    if (e.service) {
      if (!serviceChange(e)) continue;
      const {verb, mark} = serviceChange(e), key = e.service.name + ' ' + verb;
      let item = latest.get(key);
      if (!item || item.to - t > 8000) { latest.set(key, item = {to: t, mark, nodes: new Set(), because: e.service.reason}); list.push(item); }
      item.nodes.add(short(e.service.node));
      item.text = key + ' on ' + names([...item.nodes].sort(natural));
    } else if (e.kind === 'lead' && e.fields.state === 'acquired') {
      const {lead, previous} = e.fields, to = short(e.node), moved = previous && previous !== e.node;
      acquired.set(lead, t);
      const text = moved ? lead + (isFailover(e) ? ' failed over from ' : ' moved from ') + short(previous) + ' to ' + to : to + ' became the leader of ' + lead;
      list.push({to: t, mark: isFailover(e) ? 'suspect' : 'alive', text, because: e.reason.split(': ').slice(1).join(': ')});
    } else if (e.announcement) {
      list.push({to: t, mark: 'left', text: short(e.announcement.node) + ' announced ' + e.announcement.key, because: e.announcement.text});
    } else if (!(e.kind === 'lead' && acquired.get(e.fields.lead) - t < 8000)) { // else the next leader's entry says it
      list.push({to: t, mark: 'left', text: e.reason, about: ['link', 'unreachable'].includes(e.kind) && [e.node]});
    }
    if (list.length > 400) break;
  }
  return list;
}
