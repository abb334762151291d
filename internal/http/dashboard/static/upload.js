// Adds drag and drop and progress to the upload form. Each pin is one request.
'use strict';

(() => {
  const form = document.getElementById('upload');
  const list = document.querySelector('#uploads ul');
  let queue = Promise.resolve();
  let unfinished = 0;

  // An item is {path, file}. An empty directory has no file.

  // itemsBelow returns the items of a dropped file or directory.
  async function itemsBelow(entry, path) {
    if (entry.isFile) return [{path, file: await new Promise((resolve, reject) => entry.file(resolve, reject))}];
    const reader = entry.createReader();
    const found = [];
    for (;;) { // a reader returns the entries in batches
      const batch = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
      if (batch.length === 0) return found.length > 0 ? found.flat() : [{path}];
      for (const child of batch) found.push(await itemsBelow(child, `${path}/${child.name}`));
    }
  }

  // withoutDotFiles replaces each dot file that is not included by its bare name, which the server reports as left out.
  function withoutDotFiles(items, included) {
    const byPath = new Map();
    for (const item of items) {
      const names = item.path.split('/');
      const at = names.findIndex((name, i) => i > 0 && name.startsWith('.') && !included.includes(name));
      const path = names.slice(0, at + 1).join('/');
      if (at < 0) byPath.set(item, item); // two chosen files can have one name
      else byPath.set(path, {path});
    }
    return [...byPath.values()];
  }

  function size(bytes) {
    const power = Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
    return `${(bytes / 1024 ** power).toFixed(power > 0 ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
  }

  function addRow(name) {
    const row = document.getElementById('upload-row').content.firstElementChild.cloneNode(true);
    row.querySelector('bdi').textContent = name;
    list.append(row);
    document.getElementById('uploads').hidden = false;
    return row;
  }

  function showFailure(row, state, message) {
    row.querySelector('[data-state]').textContent = state;
    row.querySelector('progress').hidden = true;
    Object.assign(row.querySelector('.failure'), {textContent: message, hidden: !message});
  }

  // send uploads a form, shows its progress and result in row, and resolves when it has ended.
  function send(body, row, request) {
    const state = row.querySelector('[data-state]');
    request.open('POST', form.action);
    request.responseType = 'document';
    request.upload.onprogress = ({loaded, total}) => {
      row.querySelector('progress').value = loaded / total;
      state.textContent = loaded < total ? `${size(loaded)} of ${size(total)}` : 'Storing the copies…';
    };
    request.onabort = () => showFailure(row, 'Cancelled', '');
    request.onerror = () => showFailure(row, 'Failed', 'The connection was lost, or a file could not be read.');
    request.onload = () => {
      const added = request.response?.querySelectorAll('#uploads li') ?? [];
      (added[added.length - 1] ?? row).append(...request.response?.querySelectorAll('#warnings .callout') ?? []);
      if (request.status === 200 && added.length > 0) row.replaceWith(...added);
      else if (request.status === 401) showFailure(row, 'Failed', 'The session has ended. Log in again in another tab, and retry.');
      else showFailure(row, 'Failed', request.response?.querySelector('[role=alert], #error p')?.textContent ?? `Status ${request.status}`);
    };
    return new Promise(resolve => {
      request.onloadend = resolve;
      request.send(body);
    });
  }

  // enqueue adds the upload of one pin. Its button cancels it, and afterwards retries it.
  function enqueue(name, items) {
    const body = new FormData(form);
    body.delete('file');
    body.append('escaped', 'true');
    // The entries of a directory must be adjacent, which they are if their paths are sorted.
    const sent = withoutDotFiles(items, body.get('dot-files').split(',').map(name => name.trim())).sort((a, b) => a.path < b.path ? -1 : 1);
    for (const {path, file} of sent) body.append(file ? 'file' : 'directory', file ?? new Blob(), encodeURIComponent(path.toWellFormed()));

    const row = addRow(name);
    const button = row.querySelector('button');
    const request = new XMLHttpRequest();
    let cancelled = false;
    const offerRetry = () => {
      button.textContent = 'Retry';
      button.onclick = () => {
        row.remove();
        enqueue(name, items);
      };
    };
    row.querySelector('[data-state]').textContent = 'Waiting';
    button.onclick = () => {
      cancelled = true;
      request.abort();
      showFailure(row, 'Cancelled', '');
      offerRetry();
    };
    unfinished++;
    queue = queue.then(() => cancelled || send(body, row, request)).then(() => {
      unfinished--;
      offerRetry(); // the row is gone if the upload succeeded
    });
  }

  function upload(items) {
    if (items.length === 0 || !form.reportValidity()) return;
    const pins = Map.groupBy(items, item => item.path.split('/')[0]);
    if (form.elements.wrap.checked) enqueue([...pins.keys()].slice(0, 3).join(', ') + (pins.size > 3 ? ', …' : ''), items);
    else pins.forEach((group, name) => enqueue(name, group));
    list.lastElementChild.scrollIntoView({block: 'nearest'});
  }

  form.addEventListener('submit', event => event.preventDefault());
  form.addEventListener('change', ({target}) => {
    if (target.type !== 'file') return;
    upload([...target.files].map(file => ({path: file.webkitRelativePath || file.name, file})));
    target.value = '';
  });

  // The entire page accepts a drop. The browser would otherwise open a file that misses the drop zone.
  const hasFiles = event => event.dataTransfer.types.includes('Files');
  document.addEventListener('dragover', event => {
    if (!hasFiles(event)) return;
    event.preventDefault();
    form.classList.add('dragging');
  });
  document.addEventListener('dragleave', () => form.classList.remove('dragging'));
  document.addEventListener('drop', async event => {
    if (!hasFiles(event)) return;
    event.preventDefault();
    form.classList.remove('dragging');
    const reads = [...event.dataTransfer.items].filter(item => item.kind === 'file').map(item => {
      const entry = item.webkitGetAsEntry();
      const file = item.getAsFile();
      return entry ? itemsBelow(entry, entry.name) : [{path: file.name, file}];
    });
    try {
      upload((await Promise.all(reads)).flat());
    } catch (error) {
      const row = addRow('Dropped files');
      row.querySelector('button').remove();
      showFailure(row, 'Failed', `Nothing was uploaded, because a file could not be read: ${error.message}`);
    }
  });

  addEventListener('beforeunload', event => {
    if (unfinished > 0) event.preventDefault();
  });
})();
