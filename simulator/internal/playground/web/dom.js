// Elements, requests and messages.

/** h creates an element: properties, "on…" listeners, attributes, children. */
export function h(tag, props = {}, ...children) {
  const el = document.createElement(tag);
  for (const [key, value] of Object.entries(props ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    if (key.startsWith('on')) el.addEventListener(key.slice(2), value);
    else if (key === 'class') el.className = value;
    else if (key === 'node') el.style.setProperty('--node', value);
    else if (key in el && key !== 'list' && key !== 'form') el[key] = value;
    else el.setAttribute(key, value === true ? '' : value);
  }
  el.append(...children.flat(Infinity).filter((c) => c !== undefined && c !== null && c !== false));
  return el;
}

const svgSpace = 'http://www.w3.org/2000/svg';

export function icon(name, label) {
  const svg = document.createElementNS(svgSpace, 'svg');
  const use = document.createElementNS(svgSpace, 'use');
  use.setAttribute('href', '#i-' + name);
  svg.append(use);
  if (label) { svg.setAttribute('role', 'img'); svg.setAttribute('aria-label', label); } else svg.setAttribute('aria-hidden', 'true');
  return svg;
}

export const pill = (kind, iconName, text) => h('span', { class: 'pill ' + kind }, icon(iconName), h('span', {}, text));

/** put replaces the children of an element when a key of what they show has changed. */
export function put(el, key, make) {
  if (el.dataset.key === key) return false;
  el.dataset.key = key;
  el.replaceChildren(...[make()].flat(Infinity).filter(Boolean));
  return true;
}

export const $ = (id) => document.getElementById(id);

const read = async (response) => response.headers.get('Content-Type')?.startsWith('application/json') ? response.json() : { error: await response.text() };

/** post sends a request and returns the answer; errors are shown and thrown. */
export async function post(path, body, quiet) {
  let answer;
  try {
    const response = await fetch('api/' + path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });
    answer = await read(response);
    if (!response.ok) throw new Error(answer.error || response.statusText);
  } catch (e) {
    if (!quiet) toast(e.message, true);
    throw e;
  }
  return answer;
}

export const get = async (path) => {
  const response = await fetch('api/' + path);
  const answer = await read(response);
  if (!response.ok) throw new Error(answer.error);
  return answer;
};

/** command sends commands to the cluster. */
export function command(...commands) { return post('commands', { commands }); }

/** run is for listeners: it ignores errors, which post has already shown. */
export const run = (promise) => promise.then(() => true, () => false);

const messages = $('messages');

/** placeMessages keeps the messages where they can be seen and heard: a dialog hides everything outside it. */
export function placeMessages() {
  const host = [...document.querySelectorAll('dialog[open]')].at(-1) ?? document.body;
  if (messages.parentElement !== host) host.append(messages);
}

/** pixels returns a length of the style sheet. */
export const pixels = (name) => parseFloat(getComputedStyle(document.documentElement).getPropertyValue(name));

export function toast(text, bad) {
  const el = h('div', { class: 'toast' }, icon(bad ? 'warn' : 'check'), h('span', {}, text));
  placeMessages();
  $('toasts').append(el);
  if (bad) $('alerts').textContent = text;
  setTimeout(() => el.remove(), bad ? 9000 : 4500);
}
