// The controls for a guest's own configuration.
import { h, command, run } from './dom.js';

/** guestSettings returns the controls for the lines of a guest's configuration that policies go by. */
export function guestSettings(app, sid) {
  const lines = app.view.cluster.guestLines?.[sid] ?? {};
  const set = (key, value) => run(command(`service ${sid} configure ${key}=${value}`));
  const text = (key, label, placeholder, separator) => h('label', {}, label, h('input', {
    type: 'text', id: 'guest-' + key, value: lines[key] ?? '', placeholder, onchange: (e) => set(key, e.target.value.split(/[\s,;]+/).filter(Boolean).join(separator)),
  }));
  const on = /(^|,)(enabled=)?(1|on|yes|true)(,|$)/i.test(lines.agent ?? '');
  return [
    h('div', { class: 'cap' }, 'What policies go by'),
    h('div', { class: 'grid2' }, text('startup', 'Start order', 'order=1,up=30,down=60', ','), text('tags', 'Tags', 'db;prod', ';')),
    sid.startsWith('vm:') ? h('label', { class: 'row' }, h('input', { type: 'checkbox', id: 'guest-agent', checked: on, onchange: (e) => set('agent', e.target.checked ? '1' : '') }), 'It has a guest agent') : null,
  ];
}
