// Enhances the server-rendered pages. It only moves elements that the server has escaped,
// and never builds HTML from text.
'use strict';

const REFRESH_MS = 5000;
const FOLLOW_MS = 1000;
const SEARCH_DELAY_MS = 200;
const TIMEOUT_MS = 35000;
const FOLLOWED_MAX = 500;
const MATCHES_WANTED = 50;

const root = document.documentElement;
const byId = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const formTokens = (page) => page.querySelectorAll('[name=csrf]');

// edited reports whether the user has typed or ticked something that is not submitted yet.
function edited(container) {
  return [...container.querySelectorAll('input, textarea')].some((field) => !field.closest('[data-search]') &&
    (field.type === 'checkbox' ? field.checked !== field.defaultChecked : field.value !== field.defaultValue));
}

// load returns the page at url, or null after a failure.
async function load(url) {
  let page = null;
  try {
    const response = await fetch(url, {headers: {'X-Refresh': '1'}, signal: AbortSignal.timeout(TIMEOUT_MS)});
    if (response.redirected || response.status === 403 || response.status === 404) {
      if (!edited(document)) location.reload(); // the session ended, or the subject of the page is gone
    } else if (response.ok) {
      page = new DOMParser().parseFromString(await response.text(), 'text/html');
      const token = formTokens(document)[0]?.value; // a new nonce is not a change
      if (token) for (const field of formTokens(page)) field.value = token;
    }
  } catch {
    // The banner reports it.
  }
  byId('stale').hidden = page !== null;
  return page;
}

// asServed has a copy of each live region from before the script stacked or colored it.
const asServed = new WeakMap();

function remember(region) {
  asServed.set(region, region.cloneNode(true));
  return region;
}

let touching = false; // after a tap, :hover stays on the element

function pointedAt(region) {
  return !touching && region.querySelector(':is(tr, summary, a, button):hover') !== null;
}

// refresh replaces the data-live regions, except where the user has focus, a selection or input. Unless the
// user has asked for it, the region under the pointer stays too, and so do those above it, which would move it.
async function refresh({asked = false} = {}) {
  const url = location.href;
  const page = await load(url);
  if (!page || url !== location.href) return;
  const selection = getSelection();
  const regions = [...document.querySelectorAll('[data-live]')];
  const pointed = asked ? -1 : regions.findLastIndex(pointedAt);
  let held = false;
  regions.forEach((region, i) => {
    const fresh = page.getElementById(region.id);
    if (!fresh || fresh.isEqualNode(asServed.get(region) ?? region)) return;
    const selected = !selection.isCollapsed && region.contains(selection.anchorNode);
    if (i <= pointed || selected || edited(region) || region.querySelector(':focus-visible, :active')) held = true;
    else region.replaceWith(remember(fresh));
  });
  byId('held-still').hidden = !held;
  fitTables();
  highlightVisible();
}

async function poll(interval, task) {
  for (;;) {
    await sleep(interval);
    if (!document.hidden) await task();
  }
}

// completeSummary asks again for the summary of jobs, until it has all its figures.
async function completeSummary() {
  const summary = () => byId('job-summary');
  while (summary()?.dataset.retry) {
    const page = !document.hidden && await load(summary().dataset.retry);
    if (page && !pointedAt(summary())) summary().replaceWith(page.getElementById('job-summary'));
    await sleep(REFRESH_MS);
  }
}

function searchWhileTyping(form) {
  let timer;
  form.addEventListener('input', () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      history.replaceState(null, '', '?' + new URLSearchParams(new FormData(form)));
      refresh({asked: true});
    }, SEARCH_DELAY_MS);
  });
}

// follow adds new messages to the top of the list while the button is pressed.
function follow(button) {
  const pressed = () => button.ariaPressed === 'true';
  button.addEventListener('click', () => { button.ariaPressed = String(!pressed()); });
  poll(FOLLOW_MS, async () => {
    const page = pressed() && await load(button.dataset.newer);
    byId('held-still').hidden = !page || !pointedAt(byId('messages'));
    if (!page || !pressed() || pointedAt(byId('messages'))) return;
    button.dataset.newer = page.getElementById('follow').dataset.newer;
    if (!page.getElementById('hidden-offsets')) byId('hidden-offsets')?.remove();
    const list = byId('messages');
    const rows = [...page.getElementById('messages').children];
    for (const row of rows) row.classList.add('fresh');
    list.prepend(...rows);
    if (rows.length > 0) byId('no-messages')?.remove();
    while (list.children.length > FOLLOWED_MAX) {
      list.lastElementChild.remove();
      byId('paging')?.remove(); // the next page would leave a gap
    }
  });
}

// continueSearch appends the next pages of a search, until it has a page of matches or is stopped.
async function continueSearch(stop) {
  const list = byId('messages');
  const next = () => document.querySelector('#paging [rel=next]');
  stop.addEventListener('click', (event) => {
    event.preventDefault();
    stop.hidden = true;
  });
  stop.hidden = false;
  while (next() && list.children.length < MATCHES_WANTED) {
    const page = await load(next().href);
    if (!page || stop.hidden) break;
    list.append(...page.getElementById('messages').children);
    const progress = byId('search-progress');
    progress.firstElementChild.replaceWith(page.getElementById('search-progress').firstElementChild);
    for (const id of ['hidden-offsets', 'undecoded']) {
      if (!byId(id) && page.getElementById(id)) progress.after(page.getElementById(id));
    }
    byId('paging')?.replaceWith(page.getElementById('paging'));
    byId('no-messages')?.replaceWith(list.children.length > 0 ? '' : page.getElementById('no-messages'));
  }
  stop.hidden = true;
}

// highlight colors JSON without parsing it, which would round large numbers.
function highlight(code) {
  const parts = code.textContent.split(/("(?:[^"\\]|\\.)*":?|[\w.+-]+)/);
  code.replaceChildren();
  parts.forEach((text, i) => {
    const span = document.createElement('span');
    span.textContent = text;
    if (i % 2 === 1) span.className = text.endsWith(':') ? 'json-name' : text.startsWith('"') ? 'json-string' : 'json-literal';
    code.append(span);
  });
}

function highlightVisible() {
  for (const code of document.querySelectorAll('[data-format=JSON] code')) {
    if (!code.firstElementChild && !code.closest('details:not([open])')) highlight(code);
  }
}

// fitTables stacks the cells of each table that is wider than its card, and labels them.
function fitTables() {
  for (const table of document.querySelectorAll('.card table:has(th):not(.jobs, .subjects)')) {
    table.classList.remove('stacked');
    if (table.offsetWidth <= table.closest('.card').clientWidth) continue;
    table.classList.add('stacked');
    for (const cell of table.querySelectorAll('td')) {
      const label = table.rows[0].cells[cell.cellIndex]?.textContent;
      if (label) cell.dataset.label = label[0].toUpperCase() + label.slice(1);
    }
  }
}

// carryTicks adds the ticked rows to a link that leads to another page of their list.
function carryTicks(link) {
  const url = new URL(link.href);
  url.searchParams.delete('letter');
  for (const box of link.closest('form').querySelectorAll('[name=letter]:checked')) url.searchParams.append('letter', box.value);
  link.href = url;
}

// requireAppliedFilter stops an action on a list whose filter has been edited, because it would ignore the edit.
function requireAppliedFilter(event) {
  if (!event.target.matches('[data-filtered]') || event.submitter?.matches('.with-selection') || !byId('filter') || !edited(byId('filter'))) return;
  event.preventDefault();
  byId('unapplied').hidden = false;
  byId('filter').querySelector('button').focus();
}

function switchTheme() {
  const dark = root.dataset.theme ? root.dataset.theme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches;
  localStorage.queenTheme = root.dataset.theme = dark ? 'light' : 'dark';
}

// The other controls act on the shown group, so a selection must not differ from it.
document.addEventListener('change', (event) => event.target.closest('[data-instant]')?.requestSubmit());
document.addEventListener('toggle', highlightVisible, true);
document.addEventListener('submit', requireAppliedFilter);
document.addEventListener('change', () => document.querySelectorAll('.selectable footer [href]').forEach(carryTicks));
document.addEventListener('pointerover', (event) => { touching = event.pointerType === 'touch'; });
addEventListener('resize', fitTables);
addEventListener('pageshow', (event) => {
  // A page that Back restores from memory needs a new nonce, or its forms would show their earlier results.
  const nonce = crypto.getRandomValues(new Uint32Array(4)).join('');
  if (event.persisted) for (const field of formTokens(document)) field.value = field.value.replace(/_.*/, `_${nonce}`);
  document.querySelectorAll('.selectable footer [href]').forEach(carryTicks);
});
document.addEventListener('DOMContentLoaded', () => {
  byId('theme')?.addEventListener('click', switchTheme);
  document.querySelectorAll('[data-search]').forEach(searchWhileTyping);
  if (byId('follow')) follow(byId('follow'));
  if (byId('stop-search')) continueSearch(byId('stop-search'));
  if (document.querySelector('[data-live]')) {
    document.querySelectorAll('[data-live]').forEach(remember);
    history.replaceState(null, '', root.dataset.url); // after a failed action, the address is the action's
    poll(REFRESH_MS, refresh);
  }
  completeSummary();
  fitTables();
  highlightVisible();
});

// This runs before the first paint.
if (localStorage.queenTheme) root.dataset.theme = localStorage.queenTheme;
