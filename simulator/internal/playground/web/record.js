// The history of a real cluster instead of the session: its story, and the way from a moment of it
// into a simulation.
import { $, h, icon, get, post, run } from './dom.js';
import { clock, dated, sortedNodes } from './model.js';
import { openDialog, title, button } from './dialogs.js';

const maxLines = 300;

const seconds = (time) => Date.parse(time) / 1000;

/** markOf returns the mark in the timeline for a line of the story, if it has one. */
function markOf(l) {
  if (l.what === 'command') return { at: l.at, kind: 'command' };
  if (l.what === 'fenced') return { at: l.at, kind: 'state', to: 'fence', node: l.node };
  if (l.what === 'moved' && l.cause === 'recovery') return { at: l.at, kind: 'state', from: 'recovery', sid: l.sid };
  return null;
}

let lines = [];

/** showRecord fetches the record and shows the moment that was seen last, or its end. */
export async function showRecord(app) {
  let d;
  try { d = await get('history'); } catch (e) {
    $('over').hidden = false;
    $('overtext').textContent = e.message;
    return;
  }
  d.frames.forEach((f, i) => { f.at = d.times[i] / 1000; f.round = i; });
  app.model.reset({ base: d.frames[0], frames: d.frames.slice(1) });
  lines = (d.lines ?? []).map((l) => ({ ...l, at: seconds(l.time) }));
  app.model.marks = lines.map(markOf).filter(Boolean);
  const first = app.model.frames[0].at, last = app.model.live.at;
  document.title = `${d.name}: HA history`;
  $('recordtext').textContent = `Recorded, not simulated: ${d.name}, ${dated(first)} to ${dated(last)} (${Intl.DateTimeFormat().resolvedOptions().timeZone}).`;
  $('over').hidden = !d.notes;
  $('overtext').textContent = d.notes?.join(' ') ?? '';
  $('window').value = '0';
  const left = Number(sessionStorage.getItem('moment'));
  app.look(left >= first && left <= last ? left : last);
  addEventListener('pagehide', () => sessionStorage.setItem('moment', app.moment));
}

export function prepareRecord(app) {
  document.body.classList.add('record');
  document.querySelector('h1').textContent = 'HA history';
  $('now').setAttribute('aria-label', 'Time of the moment shown');
  $('tab-log').textContent = 'Story';
  $('tab-settings').remove();
  $('p-settings').removeAttribute('aria-labelledby');
  $('log').setAttribute('aria-label', 'Story, oldest first');
  $('logfilter').placeholder = 'Filter: guest, node, word';
  $('logfilter').setAttribute('aria-label', 'Filter the story');
  $('recordbar').hidden = false;
  $('branch').addEventListener('click', () => branchForm(app));
}

const classes = { gap: 'warn', lost: 'wdog', fencing: 'wdog', fenced: 'err', down: 'err', error: 'err', waiting: 'warn', command: 'cmd' };

/** after returns the moment that shows what a line tells: the node that is shown may have seen it a little later. */
const after = (app, l) => Math.max(l.at, app.model.frames[app.model.frameAt(l.at + .5)].at);

let shown = { key: '', first: -1, items: [] };

/** renderStory shows the lines around the moment. Each leads to its own. */
export function renderStory(app) {
  const filter = $('logfilter').value.toLowerCase(), words = filter.split(/\s+/).filter(Boolean), list = $('log');
  if (shown.key === filter + '|' + app.moment) return;
  const match = lines.filter((l) => words.every((w) => `${clock(l.at)} ${l.what} ${l.text}`.toLowerCase().includes(w)));
  const past = match.findLastIndex((l) => l.at <= app.moment) + 1, third = maxLines / 3;
  const first = Math.max(0, Math.floor(past / third) - 1) * third;
  if (shown.filter !== filter || shown.first !== first) { // otherwise the focus stays where it is
    let day = '';
    const items = match.slice(first, first + maxLines).map((l) => {
      const date = dated(l.at).slice(0, 10), newDay = date !== day;
      day = date;
      return h('li', { class: classes[l.what] }, newDay ? h('span', { class: 'day' }, date) : null,
        button([h('span', { class: 'at' }, clock(l.at)), ' ', l.text], () => app.look(after(app, l)), { class: 'line' }));
    });
    const rest = (n, word) => n > 0 ? [h('li', { class: 'empty' }, `${n} ${word} lines: move the moment, or use the filter.`)] : [];
    list.replaceChildren(...rest(first, 'earlier'), ...items, ...rest(match.length - first - maxLines, 'later'), ...items.length ? [] : [h('li', { class: 'empty' }, 'No line matches.')]);
    shown = { filter, first, items };
  }
  shown.key = filter + '|' + app.moment;
  shown.items.forEach((el, i) => {
    el.classList.toggle('later', first + i >= past);
    if (first + i === past - 1) el.setAttribute('aria-current', 'time'); else el.removeAttribute('aria-current');
  });
  const current = shown.items[Math.max(0, past - 1 - first)];
  if (current && !list.contains(document.activeElement)) list.scrollTop = current.offsetTop - list.clientHeight * .6;
}

function branchForm(app) {
  const dialog = $('form'), at = app.moment;
  const boxes = sortedNodes(app.view).map((n) => h('input', { type: 'checkbox', value: n.name, checked: n.power }));
  openDialog(dialog, h('form', { class: 'dlg', method: 'dialog', onsubmit: async (e) => {
    e.preventDefault();
    if (await run(post('history/branch', { at: Math.round(at * 1000), up: boxes.filter((b) => b.checked).map((b) => b.value) }))) location.hash = '';
  } }, title('formtitle', `Branch off at ${dated(at)}`, dialog),
  h('p', {}, 'A simulated cluster begins with the guests, rules and settings of this moment. Sizes and loads are assumed, unless the master has recorded them.'),
  h('fieldset', {}, h('legend', {}, 'Nodes that are up'), h('div', { class: 'pick' }, boxes.map((b) => h('label', {}, b, b.value, b.checked ? '' : ' (was lost)')))),
  h('p', { class: 'hint' }, 'A lost node that you choose still runs the guests that were not recovered yet. A node that you leave out has just failed.'),
  h('p', { class: 'hint' }, 'The history stays open. What you have simulated until now is put aside as a recording in the session’s directory.'),
  h('div', { class: 'buttons' }, button('Cancel', () => dialog.close()), h('button', { class: 'primary', type: 'submit' }, icon('play'), 'Simulate'))));
}
