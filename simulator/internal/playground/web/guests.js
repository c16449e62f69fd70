// The guests as a table.
import { h, icon, put, command, run, pixels } from './dom.js';
import { sortedGuests, recorded } from './model.js';
import { isDown, statePill, placeOf, remarks } from './parts.js';
import { guestSheet } from './dialogs.js';

const rows = new Map();
const requests = ['started', 'stopped', 'disabled', 'ignored'];

function build(sid, app) {
  const r = { sid, guest: null };
  r.name = h('button', { type: 'button', class: 'link', onclick: () => guestSheet(app, sid), title: 'Why is it where it is?' }, sid);
  r.wanted = h('select', { 'aria-label': 'Requested state of ' + sid, onchange: async () => {
    if (!await run(command(`service ${sid} ${r.wanted.value}`))) r.wanted.value = r.guest.wanted;
  } }, requests.map((v) => h('option', { value: v }, v)));
  r.state = h('td', {}); r.place = h('td', {}); r.remarks = h('td', {});
  r.act = h('button', { type: 'button', 'aria-label': `Move ${sid}, and other actions`, onclick: () => guestSheet(app, sid, true) }, 'Move');
  const why = h('button', { type: 'button', 'aria-label': `Explain ${sid}`, onclick: () => guestSheet(app, sid) }, 'Explain');
  r.el = h('tr', { 'data-sid': sid }, h('th', { scope: 'row', class: 'name' }, r.name), h('td', {}, r.wanted), r.state, r.place, r.remarks, h('td', {}, recorded ? why : r.act));
  return r;
}

function paint(r, g, s, app) {
  const down = isDown(s, g);
  if (r.guest !== g || r.nodes !== s.nodes.size || r.down !== down) {
    r.guest = g; r.down = down; r.nodes = s.nodes.size;
    if (document.activeElement !== r.wanted || r.wanted.value !== g.wanted) r.wanted.value = g.wanted;
    put(r.state, `${g.state}|${down}|${g.waitsForProof}|${g.wanted}|${(g.runs ?? []).length}`, () => statePill(s, g));
    put(r.place, `${g.node}|${g.target}|${g.runs}|${s.nodes.size}`, () => placeOf(s, g));
    const list = remarks(g), words = list.map((l) => l[2]).join('; ');
    if (put(r.remarks, words, () => list.map(([kind, name, text]) => h('span', { class: 'remark ' + kind }, icon(name), text)))) r.remarks.title = words;
  }
  if (r.wanted.disabled !== app.past) r.wanted.disabled = r.act.disabled = app.past;
}

const matches = (g, words) => {
  const text = [g.sid, g.wanted, g.state, g.node, g.target, g.lock, g.group].join(' ').toLowerCase();
  return words.every((w) => text.includes(w));
};

let rowHeight = pixels('--guest-row');
const spare = 10; // extra rows outside the visible part
const few = 120; // up to this number, all rows are in the page

const view = { top: 0, height: 430, ready: false };

/** follow remembers the scroll position of the table, because reading it would force a layout of the page. */
function follow(scroller, app) {
  view.ready = true;
  scroller.addEventListener('scroll', () => { view.top = scroller.scrollTop; app.dirty(); }, { passive: true });
  new ResizeObserver(([e]) => { view.height = e.contentRect.height; rowHeight = pixels('--guest-row'); app.dirty(); }).observe(scroller);
}

function spacer(rows) {
  const el = h('tr', { class: 'space', 'aria-hidden': 'true' }, h('td', { colSpan: 6 }));
  el.firstChild.style.height = rows * rowHeight + 'px';
  return el;
}

/** renderGuests shows the guests that match the filter; if there are many, only those near the visible part are in the page. */
export function renderGuests(body, s, app, filter) {
  const table = body.closest('table');
  if (!view.ready) follow(body.closest('.scroller'), app);
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  const all = sortedGuests(s), shown = words.length ? all.filter((g) => matches(g, words)) : all;
  for (const sid of rows.keys()) if (!s.guests.has(sid)) { rows.get(sid).el.remove(); rows.delete(sid); }
  let first = 0, last = shown.length;
  if (shown.length > few) {
    first = Math.max(0, Math.min(Math.floor(view.top / rowHeight) - spare, shown.length - 1));
    first -= first % 2;
    last = Math.min(shown.length, first + Math.ceil(view.height / rowHeight) + 2 * spare);
  }
  const parts = shown.slice(first, last).map((g, i) => {
    let r = rows.get(g.sid);
    if (!r) {
      r = build(g.sid, app);
      rows.set(g.sid, r);
    }
    paint(r, g, s, app);
    const index = first + i + 2; // the head of the table is the first row
    if (r.index !== index) {
      r.index = index;
      r.el.setAttribute('aria-rowindex', index);
    }
    return r.el;
  });
  const key = [rowHeight, first, last, shown.length, parts[0]?.dataset.sid, parts.at(-1)?.dataset.sid].join();
  if (body.dataset.key !== key || parts.length !== body.querySelectorAll('tr:not(.space)').length || parts.some((el) => !el.parentElement)) {
    body.dataset.key = key;
    table.setAttribute('aria-rowcount', shown.length + 1);
    replaceRows(body, [first ? spacer(first) : null, ...parts, last < shown.length ? spacer(shown.length - last) : null].filter(Boolean));
  }
  return [shown.length, all.length];
}

/** replaceRows changes as few rows as possible, so that the focus is not lost. */
function replaceRows(body, wanted) {
  const keep = new Set(wanted);
  for (const el of [...body.children]) if (!keep.has(el)) el.remove();
  wanted.forEach((el, i) => { if (body.children[i] !== el) body.insertBefore(el, body.children[i] ?? null); });
}
