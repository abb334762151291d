package orbitdb

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

// parallelReads is the number of entries that are fetched and verified at once. An entry names about
// that many ancestors.
const parallelReads = 16

// walk verifies the entries of one log that its old index lacks. It keeps their hashes, not their content.
type walk struct {
	*builder
	address string
	old     logIndex
	allowed writers
	remedy  string            // appended to the error about a writer that is not allowed
	visit   func(entry) error // called for each verified entry; may be nil

	followed map[hash]bool // for each new entry and old head, whether an entry names it in next
	queue    []hash        // new entries not read yet
	links    []link        // new entries that are verified
}

// run returns the index of the old entries, the given ones and their ancestors.
func (w *walk) run(ctx context.Context, heads []hash) (logIndex, error) {
	oldHeads, err := parseHashes(w.old.Heads)
	if err != nil {
		return logIndex{}, api.Errorf(api.CodeInvalid, "the index has a malformed head: %w", err)
	}
	w.followed = map[hash]bool{}
	for _, h := range oldHeads {
		w.followed[h] = false
	}
	if err := w.enqueue(ctx, heads, false); err != nil {
		return logIndex{}, err
	}
	for len(w.queue) > 0 {
		batch := w.queue[:min(len(w.queue), parallelReads)]
		w.queue = w.queue[len(batch):]
		if err := w.process(ctx, batch); err != nil {
			return logIndex{}, err
		}
	}
	out := logIndex{Address: w.address, Count: w.old.Count + uint64(len(w.links))}
	for h, followed := range w.followed {
		if followed {
			continue
		}
		if out.Heads = append(out.Heads, h.String()); len(out.Heads) > maxHeads {
			return out, api.Errorf(api.CodeTooLarge, "%s would have more than %d heads; write an entry that follows them, and pin that", w.address, maxHeads)
		}
	}
	slices.Sort(out.Heads)
	out.Entries, err = w.sets.insert(ctx, w.old.Entries, w.links)
	return out, err
}

// enqueue queues those of the entries that are new. followed is set if they come from an entry's next.
func (w *walk) enqueue(ctx context.Context, entries []hash, followed bool) error {
	for _, h := range entries {
		if was, seen := w.followed[h]; seen {
			w.followed[h] = was || followed
			continue
		}
		indexed, err := w.sets.has(ctx, w.old.Entries, h)
		if err != nil {
			return err
		}
		if indexed {
			continue
		}
		if len(w.followed)-len(w.old.Heads) >= w.maxEntries {
			return api.Errorf(api.CodeTooLarge, "%s has more than %d new entries; pin an earlier entry as the head first", w.address, w.maxEntries)
		}
		w.followed[h], w.queue = followed, append(w.queue, h)
	}
	return nil
}

// signedEntry is an entry of this log with a valid signature. Its writer is not checked yet.
type signedEntry struct {
	entry
	link link
	data []byte
}

func (w *walk) process(ctx context.Context, batch []hash) error {
	entries := make([]signedEntry, len(batch))
	reads, readCtx := errgroup.WithContext(ctx)
	for i, h := range batch {
		reads.Go(func() (err error) {
			entries[i], err = w.read(readCtx, h)
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return err
	}
	for _, e := range entries {
		if err := w.add(ctx, e); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// read is safe for concurrent use.
func (w *walk) read(ctx context.Context, h hash) (signedEntry, error) {
	data, err := w.store.read(ctx, "entry", h)
	if err != nil {
		return signedEntry{}, err
	}
	e, err := decodeEntry(data)
	switch {
	case errors.Is(err, errEncrypted):
		err = api.Errorf(api.CodeUnsupported, "entry %s cannot be verified: %w; only logs that are plain or use data encryption alone can be pinned", h, err)
	case err != nil:
		err = api.Errorf(api.CodeInvalid, "block %s is not an OrbitDB entry: %w", h, err)
	case e.Address != w.address:
		err = api.Errorf(api.CodeInvalid, "entry %s belongs to the database %.100q, not to %s", h, e.Address, w.address)
	case !e.signatureHolds():
		err = api.Errorf(api.CodeInvalid, "entry %s has an invalid signature", h)
	default:
		return signedEntry{entry: e, link: linkTo(h, data), data: data}, nil
	}
	return signedEntry{}, err
}

// add checks the writer of an entry, keeps the entry and queues its ancestors.
func (w *walk) add(ctx context.Context, e signedEntry) error {
	writer, err := w.identity(ctx, e.writer)
	switch {
	case err != nil:
		return api.Errorf(api.CodeOf(err), "the writer of entry %s: %w", e.link.hash, err)
	case writer.PublicKey != e.Key: // the signature does not cover the identity, so anyone can name any
		return api.Errorf(api.CodeInvalid, "entry %s is not signed with the key of its identity %s", e.link.hash, e.writer)
	case !w.allowed.allow(writer.ID):
		return api.Errorf(api.CodeInvalid, "entry %s is by %s, who may not write to %s%s", e.link.hash, writer.ID, w.address, w.remedy)
	}
	if w.visit != nil {
		if err := w.visit(e.entry); err != nil {
			return err
		}
	}
	w.links = append(w.links, e.link)
	if err := w.keep(ctx, e.link.hash, e.data); err != nil {
		return err
	}
	if err := w.enqueue(ctx, e.next, true); err != nil {
		return err
	}
	return w.enqueue(ctx, e.refs, false)
}
