// Adds a file, waits for its replicas, lists, reads and unpins it, with nothing but fetch.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

const api = process.env.CLUSTER_URL ?? "http://127.0.0.1:9094";
const token = process.env.CLUSTER_TOKEN;

// request throws the cluster's error. Its reason is a stable code, such as over_quota.
async function request(path, { headers = {}, ...options } = {}) {
  if (token) headers.Authorization = `Bearer ${token}`;
  const response = await fetch(api + path, { headers, ...options });
  if (response.ok) return response;
  const { message, reason } = await response.json().catch(() => ({ message: response.statusText }));
  throw Object.assign(new Error(message), { reason });
}

// list reads one JSON value per line. With X-Stream-End, the last line says whether that was all.
async function list(path) {
  const response = await request(path, { headers: { "X-Stream-End": "true" } });
  const values = (await response.text()).split("\n").filter(Boolean).map((line) => JSON.parse(line));
  const last = values.pop();
  if (!last?.end || last.error) throw new Error(`incomplete listing: ${JSON.stringify(last?.error)}`);
  return values;
}

async function waitForReplicas(cid, replicas) {
  const signal = AbortSignal.timeout(30_000);
  for (;;) {
    const status = await (await request(`/pins/${cid}`, { signal })).json();
    const holders = Object.values(status.peer_map).filter((peer) => peer.status === "pinned");
    if (holders.length >= replicas) return holders.map((peer) => peer.peername);
    await sleep(200);
  }
}

const name = `javascript-example-${process.pid}`;
const text = `Hello from ${name}\n`;

const form = new FormData();
form.append("file", new Blob([text]), "hello.txt");
// With stream-channels=false, an add that fails halfway has an error status too.
const options = new URLSearchParams({ name, replication: 2, "expire-in": "1h", "stream-channels": false });
const added = await (await request(`/add?${options}`, { method: "POST", body: form })).json();
const { cid } = added.at(-1);
console.log("added", cid);

console.log("pinned on", (await waitForReplicas(cid, 2)).join(" and "));

const pins = await list(`/allocations?${new URLSearchParams({ name })}`);
assert.deepEqual(pins.map((pin) => pin.cid), [cid]);
assert.equal(await (await request(`/content/file/ipfs/${cid}`)).text(), text);
console.log("listed and read back");

await request(`/pins/${cid}`, { method: "DELETE" });
await assert.rejects(request(`/allocations/${cid}`), { reason: "not_found" });
console.log("unpinned");
