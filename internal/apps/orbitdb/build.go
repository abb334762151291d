package orbitdb

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/holdfast-ipfs/holdfast/api"
)

const cachedIdentities = 1024

// builder verifies the new entries of a database and extends its index. It is used once.
type builder struct {
	store      *store
	sets       *sets
	base       index                    // the index to extend; the zero value for a new database
	admit      func(bytes uint64) error // checks the size of the new blocks so far against the quota
	maxEntries int                      // new entries per log

	identities *simplelru.LRU[hash, identity] // verified ones
	other      map[hash]link                  // new members of index.Other
	bytes      uint64                         // size of the new blocks, without those of the index
}

// maxNewEntries bounds the memory of a request, which needs about 150 bytes per new entry.
const maxNewEntries = 500_000

func newBuilder(s *store, base index, admit func(bytes uint64) error) *builder {
	identities, _ := simplelru.NewLRU[hash, identity](cachedIdentities, nil) // fails only for a size below 1
	return &builder{store: s, sets: newSets(s), base: base, admit: admit, maxEntries: maxNewEntries, identities: identities, other: map[hash]link{}}
}

// build writes and returns the index of the base's entries, the given heads and their ancestors.
func (b *builder) build(ctx context.Context, database hash, heads, accessHeads []hash) (x index, err error) {
	m, err := b.manifest(ctx, database)
	if err != nil {
		return x, err
	}
	x = index{Format: indexFormat, Name: clip(m.Name), Type: clip(m.Type)}
	var allowed writers
	switch address, isDatabase := strings.CutPrefix(m.AccessController, "/orbitdb/"); {
	case isDatabase:
		allowed, err = b.accessLog(ctx, &x, address, accessHeads)
	case len(accessHeads) > 0:
		err = api.Errorf(api.CodeInvalid, "the access controller of %s is not a database, so it has no heads; omit access-head", database.address())
	default:
		allowed, err = b.fixedWriters(ctx, m.AccessController)
	}
	if err != nil {
		return x, err
	}
	log := walk{builder: b, address: database.address(), old: b.base.Log, allowed: allowed}
	if x.Access != nil {
		log.remedy = "; if " + x.Access.Address + " grants it, give that database's heads as access-head"
	}
	if x.Log, err = log.run(ctx, heads); err != nil {
		return x, err
	}
	if x.Other, err = b.sets.insert(ctx, b.base.Other, slices.Collect(maps.Values(b.other))); err != nil {
		return x, err
	}
	x.Bytes = b.base.Bytes + b.bytes + b.sets.written - b.sets.replaced
	err = x.write(ctx, b.store)
	return x, err
}

func clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxNameBytes)], "") }

// keep writes a verified block that the base lacks.
func (b *builder) keep(ctx context.Context, h hash, data []byte) error {
	b.bytes += uint64(len(data))
	if err := b.admit(b.bytes); err != nil {
		return err
	}
	return b.store.write(ctx, h, data)
}

// readOther reads and decodes a block that is not an entry, and adds it to the index.
func readOther[T any](ctx context.Context, b *builder, what string, h hash, decode func([]byte) (T, error)) (value T, err error) {
	data, err := b.store.read(ctx, what, h)
	if err != nil {
		return value, err
	}
	if value, err = decode(data); err != nil {
		return value, api.Errorf(api.CodeInvalid, "block %s is not an OrbitDB %s: %w", h, what, err)
	}
	indexed, err := b.sets.has(ctx, b.base.Other, h)
	if _, added := b.other[h]; err != nil || indexed || added {
		return value, err
	}
	b.other[h] = linkTo(h, data)
	return value, b.keep(ctx, h, data)
}

func (b *builder) manifest(ctx context.Context, h hash) (manifest, error) {
	return readOther(ctx, b, "manifest", h, decodeManifest)
}

// identity returns a verified identity.
func (b *builder) identity(ctx context.Context, h hash) (identity, error) {
	if id, ok := b.identities.Get(h); ok {
		return id, nil
	}
	id, err := readOther(ctx, b, "identity", h, decodeIdentity)
	switch {
	case err != nil:
		return id, err
	case id.Type != "publickey":
		return id, api.Errorf(api.CodeUnsupported, "identity %s has the type %.64q, and only publickey can be verified", h, id.Type)
	case !id.signaturesHold():
		return id, api.Errorf(api.CodeInvalid, "identity %s has an invalid signature", h)
	}
	verified := identity{ID: id.ID, PublicKey: id.PublicKey}
	b.identities.Add(h, verified)
	return verified, nil
}

// writers is a set of identity IDs, in which "*" stands for all.
type writers map[string]bool

func (w writers) add(ids []string) writers {
	for _, id := range ids {
		w[id] = true
	}
	return w
}

func (w writers) allow(id string) bool { return w[id] || w["*"] }

// fixedWriters returns the writers of an access controller of the type ipfs.
func (b *builder) fixedWriters(ctx context.Context, controller string) (writers, error) {
	text, ok := strings.CutPrefix(controller, "/ipfs/")
	if !ok {
		return nil, api.Errorf(api.CodeUnsupported, "the access controller %.100q cannot be verified; "+
			"the supported types are ipfs, and orbitdb with a database whose own controller is ipfs", controller)
	}
	h, err := parseHash(text)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the manifest has a malformed access controller: %w", err)
	}
	ids, err := readOther(ctx, b, "access controller", h, decodeWriters)
	return writers{}.add(ids), err
}

// accessLog adds the database of an access controller of the type orbitdb to x. It returns that
// database's own writers and all that it has ever granted. Revocations are ignored, because nothing
// orders the entries of two logs: an entry cannot be shown to be later than a revocation.
func (b *builder) accessLog(ctx context.Context, x *index, manifestCid string, heads []hash) (writers, error) {
	database, err := parseHash(manifestCid)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the manifest has a malformed access controller: %w", err)
	}
	m, err := b.manifest(ctx, database)
	if err != nil {
		return nil, err
	}
	admins, err := b.fixedWriters(ctx, m.AccessController)
	if err != nil {
		return nil, err
	}
	granted := writers{}.add(b.base.Grants)
	log := walk{builder: b, address: database.address(), old: b.base.access(), allowed: admins, visit: func(e entry) error {
		// A longer ID is not a key, so it cannot belong to a verified identity.
		granted.add(slices.DeleteFunc(e.grants(), func(id string) bool { return len(id) > maxIDBytes }))
		if len(granted) > maxGrants {
			return api.Errorf(api.CodeTooLarge, "%s grants write access to more than %d identities, which is the limit", database.address(), maxGrants)
		}
		return nil
	}}
	access, err := log.run(ctx, heads)
	x.Access, x.Grants = &access, slices.Sorted(maps.Keys(granted))
	return admins.add(x.Grants), err
}
