package orbitdb

import (
	"cmp"
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	indexFormat = "holdfast-orbitdb-index/1"
	// These limits keep the root of an index within one block.
	maxHeads     = 4096
	maxGrants    = 4096
	maxIDBytes   = 130 // an uncompressed key in hex
	maxNameBytes = 256
)

// index is the root block of a database's pin.
type index struct {
	Format string    `cbor:"format"`
	Name   string    `cbor:"name"`
	Type   string    `cbor:"type"`
	Log    logIndex  `cbor:"log"`
	Access *logIndex `cbor:"access,omitempty"` // the log of an access controller of the type orbitdb
	Grants []string  `cbor:"grants,omitempty"` // the identity IDs that Access has ever permitted to write, sorted
	Other  *link     `cbor:"other"`            // the set of the manifests, the access controller and the identities
	Bytes  uint64    `cbor:"bytes"`            // size of all blocks below the root

	cid  api.Cid
	size uint64 // Bytes plus the root's own size
}

// logIndex is the part of an index for one log. Entries contains all ancestors of its members.
type logIndex struct {
	Address string   `cbor:"address"`
	Heads   []string `cbor:"heads"` // sorted
	Entries *link    `cbor:"entries"`
	Count   uint64   `cbor:"count"`
}

// readIndex reads the root of an index of the database at address.
func readIndex(ctx context.Context, s *store, address string, c api.Cid) (index, error) {
	var x index
	if api.IsOrbitDBCid(c) {
		data, err := s.read(ctx, "index", hashOf(c.Cid))
		if api.CodeOf(err) == api.CodeNotFound {
			return x, api.Errorf(api.CodeUnavailable, "no peer sent the index of %s; check it with 'cluster-ctl status %s', "+
				"and if it is lost, pin the database again with a writer's heads", address, c)
		}
		if err != nil {
			return x, err
		}
		if decoder.Unmarshal(data, &x) == nil && x.Format == indexFormat && x.Log.Address == address &&
			len(x.Log.Heads) <= maxHeads && len(x.access().Heads) <= maxHeads {
			x.cid, x.size = c, x.Bytes+uint64(len(data))
			return x, nil
		}
	}
	return x, api.Errorf(api.CodeUnsupported, "the pin %s is not an index of %s that this version reads; upgrade this peer, or remove that pin", c, address)
}

// write stores the root, and everything that is still queued in s.
func (x *index) write(ctx context.Context, s *store) error {
	data, err := encoder.Marshal(x)
	if err != nil {
		return err
	}
	h, size, err := s.writeEncoded(ctx, data)
	if err != nil {
		return err
	}
	x.cid, x.size = api.NewCid(h.cid(cid.DagCBOR)), x.Bytes+size
	return s.flush(ctx)
}

// access returns the log of the access controller, or an empty one.
func (x index) access() logIndex {
	if x.Access == nil {
		return logIndex{}
	}
	return *x.Access
}

func (x index) count() uint64 { return x.Log.Count + x.access().Count }

// compare orders indexes so that each comes after those that it extends. The order is total, so
// two indexes never replace each other.
func (x index) compare(other index) int {
	return cmp.Or(cmp.Compare(x.count(), other.count()), cmp.Compare(x.cid.KeyString(), other.cid.KeyString()))
}

// contains reports whether x links every block that other keeps. It compares the sets, not the heads,
// because a caller that may not unpin can pin an index that has a head without its ancestors.
func (s *sets) contains(ctx context.Context, x, other index) (bool, error) {
	for _, pair := range [][2]*link{{x.Log.Entries, other.Log.Entries}, {x.access().Entries, other.access().Entries}, {x.Other, other.Other}} {
		if found, err := s.includes(ctx, pair[0], pair[1], 0, map[hash]bool{}); !found {
			return false, err
		}
	}
	return true, nil
}

func (s *sets) hasEntry(ctx context.Context, log logIndex, entry string) (bool, error) {
	h, err := parseHash(entry)
	if err != nil {
		return false, api.Errorf(api.CodeInvalid, "the index has a malformed head: %w", err)
	}
	return s.has(ctx, log.Entries, h)
}

// union describes the union of several indexes of one log. An entry is a head of the union if it is a
// head in every index that has it.
func (s *sets) union(ctx context.Context, logs []logIndex) (api.OrbitDBLog, error) {
	out := api.OrbitDBLog{Address: logs[0].Address, Heads: []string{}}
	for _, log := range logs {
		out.Entries, out.Heads = max(out.Entries, log.Count), append(out.Heads, log.Heads...)
	}
	slices.Sort(out.Heads)
	out.Heads = slices.Compact(out.Heads)
	var err error
	for _, log := range logs {
		out.Heads = slices.DeleteFunc(out.Heads, func(head string) (superseded bool) {
			if _, isHead := slices.BinarySearch(log.Heads, head); !isHead && err == nil {
				superseded, err = s.hasEntry(ctx, log, head)
			}
			return superseded
		})
	}
	return out, err
}

// describe returns the database that one or more indexes keep together.
func (s *sets) describe(ctx context.Context, indexes []index) (db api.OrbitDB, err error) {
	var logs, accessLogs []logIndex
	for _, x := range indexes {
		db.Name, db.Type, db.Bytes, db.Indexes = x.Name, x.Type, max(db.Bytes, x.size), append(db.Indexes, x.cid)
		if logs = append(logs, x.Log); x.Access != nil {
			accessLogs = append(accessLogs, *x.Access)
		}
	}
	if db.OrbitDBLog, err = s.union(ctx, logs); err != nil || len(accessLogs) == 0 {
		return db, err
	}
	access, err := s.union(ctx, accessLogs)
	db.Access = &access
	return db, err
}
