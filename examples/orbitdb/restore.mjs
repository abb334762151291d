// Restores an OrbitDB database from the heads that Holdfast keeps. See docs/guides/orbitdb.md.

// restore opens the database at address, which must not be open yet, and loads its log.
// heads and accessHeads are the lines of "cluster-ctl orbitdb heads" without and with --access.
// Other options, such as Database and encryption, go to orbitdb.open. The result is syncing.
export async function restore(orbitdb, address, { heads, accessHeads = [], acceptRevoked = false, ...options }) {
  const db = await orbitdb.open(address, { ...options, sync: false });
  const canAppend = db.access.canAppend;
  try {
    if (accessHeads.length > 0) await join(await orbitdb.open(db.access.address), accessHeads);
    // Holdfast has checked that each writer was allowed at some time. OrbitDB still verifies the
    // signatures, and no other entries arrive while sync is off.
    if (acceptRevoked) db.access.canAppend = async () => true;
    await join(db, heads);
  } catch (error) {
    await db.close();
    throw error;
  } finally {
    db.access.canAppend = canAppend;
  }
  await db.sync.start();
  await updateIndex(db, orbitdb.ipfs.libp2p.services.pubsub);
  return db;
}

// log.get fetches an entry and decrypts it. joinEntry fetches and verifies its ancestors.
async function join(db, heads) {
  for (const hash of heads) await db.log.joinEntry(await db.log.get(hash));
}

// KeyValueIndexed updates its index only for a new entry that arrives by sync. So this delivers
// a head as a local message and reports it as new. The index then reads back to that head and
// through all ancestors, which covers every branch if the head is the oldest.
async function updateIndex(db, pubsub) {
  const oldest = (await db.log.heads()).at(-1);
  if (!oldest) return;
  const data = await db.log.storage.get(oldest.hash);
  const joinEntry = db.log.joinEntry;
  db.log.joinEntry = async (entry) => entry.hash === oldest.hash || joinEntry(entry);
  await new Promise((resolve) => {
    db.events.on("update", function updated(entry) {
      if (entry.hash !== oldest.hash) return;
      db.events.off("update", updated);
      resolve();
    });
    pubsub.dispatchEvent(new CustomEvent("message", { detail: { topic: db.address, data } }));
  });
  db.log.joinEntry = joinEntry;
}
