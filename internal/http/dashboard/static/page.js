// Adds live refresh and small conveniences to pages that also work without script.
'use strict';

(() => {
  const refreshInterval = 3000; // milliseconds
  const refreshTimeout = 15000;
  const root = document.documentElement;
  const page = document.getElementById('page');
  root.classList.add('script');

  // Reloading should neither repeat a form nor show its notice again.
  const address = new URL(document.body.dataset.address ?? location.href, location.href);
  address.searchParams.delete('done');
  if (address.pathname !== location.pathname) { // relative links must keep their targets
    for (const name of ['href', 'src', 'action']) {
      for (const node of document.querySelectorAll(`[${name}^="."]`)) node.setAttribute(name, new URL(node.getAttribute(name), location.href));
    }
  }
  history.replaceState(null, '', address);

  // update makes an element equal to fresh. It keeps the nodes that still exist, and with them the
  // focus, the selection, typed text and open panels.
  function update(element, fresh) {
    if (element.nodeType !== Node.ELEMENT_NODE) {
      if (element.nodeValue !== fresh.nodeValue) element.nodeValue = fresh.nodeValue;
      return;
    }
    if (element.isEqualNode(fresh)) return;
    for (const name of new Set([...element.getAttributeNames(), ...fresh.getAttributeNames()])) {
      const value = fresh.getAttribute(name);
      if (name === 'open' || value === element.getAttribute(name)) continue;
      if (value === null) element.removeAttribute(name);
      else element.setAttribute(name, value);
    }
    updateChildren(element, [...fresh.childNodes]);
  }

  // updateChildren pairs nodes by their name and ID, and those without an ID in their order.
  function updateChildren(element, wanted) {
    const key = node => `${node.nodeName}#${node.getAttribute?.('id') ?? ''}`;
    const existing = Map.groupBy(element.childNodes, key);
    const children = wanted.map(node => {
      const match = existing.get(key(node))?.shift();
      if (match) update(match, node);
      return match ?? node;
    });
    existing.forEach(unused => unused.forEach(node => node.remove()));
    // Moving a node would take the focus from it, so the others move around the one that has it.
    let next = element.firstChild;
    for (const child of children) {
      if (child === next || child.contains(document.activeElement)) next = child.nextSibling;
      else element.insertBefore(child, next);
    }
  }

  let updatedAt = new Date();

  // showStale says why the page is out of date, or with no reason that it is current.
  function showStale(reason) {
    const banner = document.getElementById('connection');
    const text = reason ? `${reason} This page is from ${updatedAt.toLocaleTimeString()}. Trying again…` : '';
    if (banner.textContent !== text) banner.textContent = text;
    banner.hidden = !reason;
    root.classList.toggle('stale', Boolean(reason));
  }

  // refresh reloads the content. It returns false if there is no point in doing so again.
  async function refresh() {
    let response, fresh;
    try {
      response = await fetch(location.href, {signal: AbortSignal.timeout(refreshTimeout)});
      fresh = new DOMParser().parseFromString(await response.text(), 'text/html');
    } catch {
      showStale('The connection to the peer is lost.');
      return true;
    }
    const content = fresh.getElementById('page');
    if (response.status >= 500 || response.status === 429 || !content) { // probably temporary
      if (!document.getElementById('error')) {
        showStale(fresh.querySelector('#error p, [role=alert]')?.textContent ?? `The peer responded with status ${response.status}.`);
      }
      return true;
    }
    if (fresh.body.className !== document.body.className) { // the session has ended or works again
      location.reload();
      return false;
    }
    update(page, content);
    document.title = fresh.title;
    updatedAt = new Date();
    showStale('');
    return 'live' in page.dataset;
  }

  async function keepFresh() {
    do {
      await new Promise(resolve => setTimeout(resolve, refreshInterval));
      if (document.hidden) await new Promise(resolve => document.addEventListener('visibilitychange', resolve, {once: true}));
    } while (await refresh());
  }

  if ('live' in page.dataset) keepFresh();

  document.addEventListener('submit', event => {
    if (event.target.getAttribute('id') !== 'theme') return;
    event.preventDefault();
    root.dataset.theme = event.submitter.value;
    for (const button of event.target.querySelectorAll('button')) button.setAttribute('aria-pressed', button === event.submitter);
    // If this fails, the choice lasts only for this page.
    fetch(event.target.action, {method: 'POST', body: new URLSearchParams({theme: event.submitter.value}), redirect: 'manual'}).catch(() => {});
  });

  document.addEventListener('click', async event => {
    const button = event.target.closest('[data-copy]');
    if (!button) return;
    const text = button.previousElementSibling;
    getSelection().selectAllChildren(text);
    try {
      await navigator.clipboard.writeText(text.textContent);
    } catch { // the clipboard API needs HTTPS or localhost
      if (!document.execCommand('copy')) return;
    }
    const icon = button.querySelector('use');
    icon.setAttribute('href', '#i-good');
    setTimeout(() => icon.setAttribute('href', '#i-copy'), 1500);
  });

  document.addEventListener('keydown', event => {
    const search = document.querySelector('input[type=search]');
    if (event.key !== '/' || !search || event.ctrlKey || event.metaKey || event.target.closest('input, textarea, select')) return;
    event.preventDefault();
    search.select();
  });

  // The values of a chart at the pointer.
  const tip = Object.assign(document.createElement('div'), {className: 'tip', hidden: true});
  document.body.append(tip);
  document.addEventListener('pointermove', event => {
    const plot = event.target.closest?.('[data-tips]');
    tip.hidden = !plot;
    if (!plot) return;
    const box = plot.getBoundingClientRect();
    const x = (event.clientX - box.left) / box.width * plot.viewBox.baseVal.width;
    const distance = text => Math.abs(parseInt(text, 10) - x);
    const nearest = plot.dataset.tips.split('|').reduce((best, text) => distance(text) < distance(best) ? text : best);
    tip.textContent = nearest.slice(nearest.indexOf(' ') + 1);
    tip.style.left = `${Math.max(0, Math.min(event.clientX - tip.offsetWidth / 2, root.clientWidth - tip.offsetWidth))}px`;
    tip.style.top = `${event.clientY - 36}px`;
  });
})();
