// Policies: their cards in the panel of the rules, and their form.
import { h, pill, command, run, $ } from './dom.js';
import { sortedGuests } from './model.js';
import { openDialog, title, button } from './dialogs.js';

/** types has the label and the sentence of each type, and its numbers: key, label, default, least and most. */
const types = {
  order: ['Order', 'Start and stop one after the other', [['timeout', 'Wait for one guest at most (s)', 300, 1, 3600]]],
  health: ['Health', 'Restart a guest that is dead inside', [['silence', 'Silent for (s)', 120, 120, 3600], ['max-restarts', 'Restarts in an hour', 3, 1, 3]]],
  retry: ['Retry', 'Leave the state error after failed starts', [['pause', 'First pause (s)', 60, 10, 86400], ['max-pause', 'Longest pause (s)', 3600, 10, 86400], ['tries', 'Tries', 'no limit', 1, 1000]]],
  spread: ['Spread', 'Run on different nodes where that is possible', []],
};

const maxChips = 30;

export function policyCard(p, app) {
  const applies = p.applies ?? [];
  const state = p.disabled ? pill('', 'pause', 'disabled') : applies.length ? pill('ok', 'check', 'applied') : pill('warn', 'warn', 'applies to none');
  const settings = Object.entries(p.settings).filter(([key]) => key !== 'services').map(([key, value]) => key === 'all' ? 'all guests' : `${key} ${value.replaceAll(',', ', ')}`);
  const act = (text, does) => button(text, does, { disabled: app.past });
  return h('article', { class: 'rule' + (p.disabled ? ' disabled' : ''), 'aria-label': 'Policy ' + p.id },
    h('header', {}, h('h3', {}, p.id), state),
    h('p', {}, types[p.type][1]),
    h('div', { class: 'chips' }, applies.slice(0, maxChips).map((sid) => h('span', { class: 'chip' }, sid)), applies.length > maxChips ? `and ${applies.length - maxChips} more` : null),
    h('p', { class: 'count' }, settings.join('; ')),
    p.comment ? h('p', { class: 'count' }, p.comment) : null,
    (p.notes ?? []).map((text) => h('div', { class: 'why' }, h('span', {}, text))),
    h('div', { class: 'row' }, act('Edit', () => policyForm(app, p)),
      act(p.disabled ? 'Enable' : 'Disable', () => run(command(`policy set ${p.id} disable=${p.disabled ? '' : '1'}`))),
      act('Delete', () => run(command('policy delete ' + p.id)))));
}

function pickGuests(app, legend, id, list) {
  const chosen = new Set(list?.split(','));
  const boxes = sortedGuests(app.view).map((g) => h('input', { type: 'checkbox', value: g.sid, checked: chosen.has(g.sid) }));
  return {
    el: h('fieldset', {}, h('legend', {}, legend), h('div', { class: 'pick', id }, boxes.map((b) => h('label', {}, b, b.value)))),
    value: () => boxes.filter((b) => b.checked).map((b) => b.value).join(','),
  };
}

export function policyForm(app, old) {
  const dialog = $('form'), was = old?.settings ?? {};
  const radio = (name, value, text, on, disabled) => h('label', {}, h('input', { type: 'radio', name, value, checked: value === on, disabled }), text);
  const scopeWas = ['tag', 'pool', 'all'].find((key) => key in was) ?? 'services';
  const id = h('input', { type: 'text', value: old?.id ?? '', required: true, pattern: '[A-Za-z][A-Za-z0-9_\\-]+', disabled: !!old, id: 'policyid', placeholder: 'shop' });
  const guests = pickGuests(app, 'Guests', 'policyguests', was.services), after = pickGuests(app, 'They start after', 'policyafter', was.after);
  const tag = h('input', { type: 'text', value: was.tag ?? '', pattern: '\\w[\\w+.\\-]*' }), tagPart = h('label', { class: 'row' }, 'Tag', tag);
  const pool = h('input', { type: 'text', value: was.pool ?? '' }), poolPart = h('label', { class: 'row' }, 'Pool', pool);
  const agent = h('input', { type: 'checkbox', checked: was.ready === 'agent' }), check = h('input', { type: 'checkbox', checked: !!was.command });
  const numbers = {}, parts = {}, sentence = h('p', { class: 'hint' });
  const more = {
    order: [after.el, h('label', { class: 'row' }, agent, 'Wait until the agents of these answer')],
    health: h('label', { class: 'row' }, check, 'Check containers with a command'),
  };
  for (const [type, [, , fields]] of Object.entries(types)) {
    parts[type] = h('fieldset', {}, more[type], h('div', { class: 'grid2' }, fields.map(([key, label, placeholder, min, max]) => {
      numbers[key] = h('input', { type: 'number', min, max, placeholder, value: was[key] ?? '' });
      return h('label', {}, label, numbers[key]);
    })));
  }
  const look = () => {
    const { kind, scope } = form.elements;
    for (const [type, part] of Object.entries(parts)) part.hidden = part.disabled = type !== kind.value;
    guests.el.hidden = scope.value !== 'services';
    tagPart.hidden = tag.disabled = scope.value !== 'tag';
    poolPart.hidden = pool.disabled = scope.value !== 'pool';
    sentence.textContent = types[kind.value][1] + '.';
  };
  const values = () => {
    const type = form.elements.kind.value, scope = form.elements.scope.value;
    const all = { services: '', tag: '', pool: '', all: '', [scope]: { services: guests.value(), tag: tag.value, pool: pool.value, all: '1' }[scope] };
    for (const [key] of types[type][2]) all[key] = numbers[key].value;
    if (type === 'order') Object.assign(all, { after: after.value(), ready: agent.checked ? 'agent' : '' });
    if (type === 'health') all.command = check.checked ? 'true' : ''; // no command is run here
    return all;
  };
  const form = h('form', { class: 'dlg', method: 'dialog', onchange: look, onsubmit: async (e) => {
    e.preventDefault();
    // Only what was changed is sent: an imported command may have spaces, which no command of the simulator can hold.
    const words = Object.entries(values()).filter(([key, value]) => old ? value !== first[key] : value !== '').map((pair) => pair.join('=')).join(' ');
    const text = old ? `policy set ${old.id} ${words}` : `policy add ${form.elements.kind.value} ${id.value} ${words || 'services='}`;
    if (old && !words || await run(command(text))) dialog.close();
  } }, title('formtitle', old ? `Policy ${old.id}` : 'Add a policy', dialog),
  h('fieldset', {}, h('legend', {}, 'What it does'), h('div', { class: 'seg' }, Object.entries(types).map(([type, [label]]) => radio('kind', type, label, old?.type ?? 'order', !!old))), sentence),
  h('label', { class: 'row' }, 'Name', id),
  h('fieldset', {}, h('legend', {}, 'It applies to'),
    h('div', { class: 'seg' }, radio('scope', 'services', 'Some guests', scopeWas), radio('scope', 'tag', 'A tag', scopeWas), radio('scope', 'pool', 'A pool', scopeWas), radio('scope', 'all', 'All', scopeWas))),
  guests.el, tagPart, poolPart, Object.values(parts),
  h('div', { class: 'buttons' }, button('Cancel', () => dialog.close()), h('button', { class: 'primary', type: 'submit' }, 'Save')));
  const first = values();
  look();
  openDialog(dialog, form);
  if (!old) id.focus();
}
