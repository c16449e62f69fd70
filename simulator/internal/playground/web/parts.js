// What is shown of guests, nodes and rules in more than one place.
import { h, icon, pill } from './dom.js';
import { nodeColour, recorded } from './model.js';

/** kinds are the states of a node, as arguments of pill. */
export const kinds = {
  online: ['ok', 'check', 'online'],
  maintenance: ['warn', 'wrench', 'maintenance'],
  unknown: ['warn', 'question', 'unknown'],
  cut: ['bad', 'net', 'cut off'],
  fence: ['bad', 'bolt', 'fence'],
  off: ['', 'power', 'off'],
  lost: ['bad', 'net', 'lost'],
  unrecorded: ['', 'question', 'not recorded'],
};

const states = {
  started: ['ok', 'play'], stopped: ['', 'stop'], request_stop: ['warn', 'stop'], request_start: ['info', 'clock'],
  request_start_balance: ['info', 'arrow'], fence: ['bad', 'bolt'], recovery: ['bad', 'bolt'], migrate: ['info', 'arrow'],
  relocate: ['info', 'arrow'], freeze: ['warn', 'snow'], error: ['bad', 'x'], '': ['', 'question'],
};

/** isDown reports whether a guest should run, on a node that is off. */
export const isDown = (s, g) => g.state === 'started' && s.nodes.get(g.node)?.power === false;

export function statePill(s, g) {
  const [kind, name] = states[g.state] ?? ['', 'question'];
  if (g.waitsForProof) return pill('bad', 'question', 'waiting for proof');
  if (g.state === 'unrecorded') return pill(...kinds.unrecorded);
  if (isDown(s, g)) return recorded ? pill('bad', 'net', 'node lost') : pill('bad', 'power', 'down');
  if (g.state === 'started' && !(g.runs ?? []).length) return pill('info', 'clock', 'starting up');
  return pill(kind, name, g.state || (g.wanted === 'ignored' ? 'ignored' : 'not taken in'));
}

/** ailments are the ways in which a guest fails inside, by their word in the command "fail". */
export const ailments = { panic: 'has panicked', hang: 'hangs', agent: 'has a silent agent', 'io-error': 'has a disk error' };

export function remarks(g) {
  const list = [];
  const add = (kind, iconName, text) => list.push([kind, iconName, text]);
  if ((g.runs ?? []).length > 1) add('bad', 'warn', 'runs on ' + g.runs.join(' and '));
  if (g.waitsForProof) add('bad', 'warn', `ha-manager fence confirm ${g.node}${recorded ? '' : ': open the node to run it'}`);
  if ((g.failed ?? []).length) add('bad', 'x', 'failed on ' + g.failed.join(', '));
  if (g.lock) add('warn', 'lock', 'locked: ' + g.lock);
  for (const [action, tries] of Object.entries(g.fail ?? {})) add('warn', 'warn', ailments[action] ?? `${action} fails${tries > 0 ? ` ${tries}×` : ''}`);
  if (g.home) add('', 'wrench', 'returns to ' + g.home);
  if (g.command) add('', 'clock', 'waiting: ' + g.command);
  if ((g.runs ?? []).length && ['stopped', 'fence', 'recovery'].includes(g.state)) add('', 'play', 'runs on ' + g.runs[0]);
  return list;
}

export function placeOf(s, g) {
  if (!g.node) return null;
  const up = (g.runs ?? []).includes(g.node);
  return h('span', { class: 'place', node: nodeColour(s, g.node) },
    h('span', { class: 'dot' + (up ? '' : ' hollow'), 'aria-hidden': 'true' }), g.node,
    g.target ? [icon('arrow', 'to'), g.target] : null);
}

export function sentence(r) {
  if (r.type === 'node-affinity' && r.affinity === 'negative') return r.strict ? 'Never on these nodes' : 'Avoid these nodes';
  if (r.type === 'node-affinity') return r.strict ? 'Only on these nodes' : 'Prefer these nodes';
  return r.affinity === 'negative' ? 'Keep apart, a node each' : 'Keep together on one node';
}

export function nodeWords(nodes) {
  return Object.entries(nodes ?? {}).sort((a, b) => b[1] - a[1] || a[0].localeCompare(b[0], 'en', { numeric: true })).map(([n, p]) => p ? `${n} (priority ${p})` : n);
}

export function conflictList(conflicts) {
  return (conflicts ?? []).map((c) => h('div', { class: 'why' }, h('strong', {}, c.message), h('span', {}, c.explain), (c.with ?? []).length ? h('span', {}, 'Rules that share its resources: ' + c.with.join(', ')) : null));
}
