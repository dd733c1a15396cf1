// ---- the matrix of links between members. The server puts this into page.html's script, after status.js.
let linksReport = null, linksFailed = false, linksAsked = 0, linksWanted = null; // null: shown while there is a problem
const LINK_MARKS = {broken: '×', 'one-way': '×', 'udp-blocked': 'U', 'tcp-blocked': 'T', 'large-lost': 'M', lossy: 'L', slow: 'S', 'no-answer': '?'};
const MATRIX_MEMBERS = 64;
const hasLinks = () => can('links') && simulated === false;
const linkFault = () => Boolean(report?.problems.some(p => p.code.startsWith('link_')) || report?.incidents?.some(i => i.to));
const linksShown = () => hasLinks() && (linksWanted ?? linkFault());

// Each request makes the agent ask every member, so it is made only while the matrix is shown.
async function pollLinks() {
  if (linksShown() && !document.hidden && Date.now() >= linksAsked + Math.max(5000, members.size * 30)) {
    try { linksReport = await ask('/v1/links', 30000); linksFailed = false; } catch (e) { linksFailed = true; }
    linksAsked = Date.now(); later();
  }
  if (!closed) setTimeout(pollLinks, 200);
}
// No event reports a change of a member's relay, so the list is read again while one is in use or a link is faulty.
// A simulation has no status report to show the latter.
const relay = x => (x.m.via ? 'via ' + short(x.m.via) : '');
async function pollRelays() {
  if (!document.hidden && ((simulated && snapshotAt) || linkFault() || [...members.values()].some(relay))) await snapshot().catch(() => {});
  if (!closed) setTimeout(pollRelays, Math.max(simulated ? 500 : 2000, members.size * 30));
}
$('links-toggle').onclick = () => { linksWanted = !linksShown(); linksAsked = 0; linksReport = null; draw(); };

const leads = (incident, from, to) => incident.from.includes(from) && incident.to.includes(to);
function linkCell(from, to, pair) {
  if (from === to) return el('td', 'self');
  const implied = !pair && linksReport.incidents?.find(i => i.to && (leads(i, from, to) || !i.directed && i.kind !== 'one-way' && leads(i, to, from)));
  if (implied) {
    const cell = linkCell(from, to, {state: implied.kind});
    cell.classList.add('inferred'); cell.title = plain(from + ' to ' + to + ': ' + implied.kind + ', inferred');
    return cell;
  }
  const state = pair?.state, mild = state === 'lossy' || state === 'slow';
  const cell = el('td', !pair ? '' : state === 'ok' ? 'ok' : state === 'no-answer' ? 'silent' : mild ? 'mild' : 'bad', !pair || state === 'ok' ? '' : LINK_MARKS[state] || '!');
  const facts = !pair ? [linksReport.pairs_omitted ? 'ok or not measured' : 'not measured'] : [state,
    state === 'lossy' && Math.round(pair.loss * 100) + '% loss', pair.rtt_ms && pair.rtt_ms.toFixed(1) + ' ms', Math.round(pair.age_ms / 1000) + ' s ago'];
  cell.title = plain(from + ' to ' + to + ': ' + facts.filter(Boolean).join(', '));
  return cell;
}
function links() {
  const shown = linksShown(), r = shown && !linksFailed ? linksReport : null, box = $('links-body');
  $('links').hidden = !hasLinks(); box.hidden = !r;
  put($('links-toggle'), shown ? 'Hide' : 'Show'); $('links-toggle').setAttribute('aria-expanded', shown);
  put($('links-facts'), !shown ? '' : linksFailed ? 'unknown: the agent did not respond' : r ? r.summary : 'asking the members…');
  if (!r || box.drawn === r) return;
  box.drawn = r;
  const troubled = new Set(r.pairs.flatMap(p => [p.from, p.to]));
  // The groups of a cut stay together, so that it shows as a block.
  const groups = (r.incidents || []).filter(i => i.to).flatMap(i => [i.from, i.to]).map(g => new Set(g));
  const group = name => r.members.length > 16 ? groups.findIndex(g => g.has(name)) : 0;
  const axis = (r.members.length > MATRIX_MEMBERS ? [...troubled] : [...r.members]).sort(natural).slice(0, MATRIX_MEMBERS).sort((a, b) => group(a) - group(b));
  const pairs = new Map(r.pairs.map(p => [p.from + '\n' + p.to, p])), table = $('links-matrix'), head = el('tr');
  const label = (name, scope) => { const th = el('th'); th.scope = scope; th.title = plain(name); th.append(el('span', '', short(name))); return th; };
  head.append(el('td', 'self'), ...axis.map(name => label(name, 'col')));
  table.replaceChildren(head, ...axis.map(from => {
    const row = el('tr');
    row.append(label(from, 'row'), ...axis.map(to => linkCell(from, to, pairs.get(from + '\n' + to))));
    return row;
  }));
  table.hidden = axis.length < 2;
  $('links-list').replaceChildren(
    ...r.problems.map(p => { const li = el('li'); li.append(el('b', '', p.from + (p.directed ? ' → ' : ' ↔ ') + p.to), ' ', el('span', '', p.message)); return li; }),
    ...r.unknown.map(u => { const li = el('li'); li.append(el('b', 't-suspect', 'unknown'), ' ', el('span', '', u.message.replaceAll('`', ''))); return li; }),
    el('li', 'soft', (axis.length < r.members.length ? 'Only members with a problem are shown, ' + MATRIX_MEMBERS + ' at most. ' : '') +
      'Rows send, columns receive. × broken, U UDP blocked, T TCP blocked, M large packets lost, L lossy, S slow, ? no answer. A pale cell is inferred from its groups, and an empty one was not measured.'));
}
