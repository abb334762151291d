package state

import (
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
)

// The block cache grows with the pins between these sizes. It mainly holds table filters, about 15 MB
// for ten million pins.
const minCacheBytes, maxCacheBytes = 16 << 20, 48 << 20

// Pinset is the replicated state: the pins that the cluster keeps, and its members. It is safe for
// concurrent use. Apply and Restore exclude each other but do not block readers.
type Pinset struct {
	*databases
	*reader
	*filterBuilder
	formerHolders

	fs         vfs.FS
	dir        string
	cache      *pebbledb.Cache // resized under writer
	limits     limits          // defaultLimits, except in tests
	maxVersion uint32          // CommandVersion, except in tests

	writer   sync.Mutex // held by Apply and Restore; guards failed and lastName
	failed   error      // if set, Apply returns it
	lastName string     // newest database directory
}

// Open opens the pinset in dir, creating it if needed. It fails with code invalid if the format is
// too new, and with ErrDamaged if the database is corrupt. No other process may have the pinset
// open; Pebble's lock also enforces this.
func Open(fs vfs.FS, dir string) (*Pinset, error) { return OpenKnowing(fs, dir, CommandVersion) }

// OpenKnowing is like Open but supports command versions only up to known. Tests and simulations
// use it to mix releases.
func OpenKnowing(fs vfs.FS, dir string, known uint32) (*Pinset, error) {
	name, leftovers, err := openDir(fs, dir)
	if err != nil {
		return nil, err
	}
	cache := pebbledb.NewCache(minCacheBytes, maxCacheBytes, pebbledb.MemTableBytes)
	dbDir := fs.PathJoin(dir, name)
	create := name == firstGeneration
	g, err := openGeneration(fs, dbDir, cache.Cache, create, known)
	if errors.Is(err, ErrDamaged) {
		// Retry once, in case the read was corrupted in transit and not on disk.
		g, err = openGeneration(fs, dbDir, cache.Cache, create, known)
	}
	if err != nil {
		cache.Unref()
		return nil, err
	}
	p := &Pinset{fs: fs, dir: dir, cache: cache, limits: defaultLimits, maxVersion: known, lastName: name}
	if simulated, ok := fs.(interface{ ChangeFeedLimit() uint64 }); ok { // the same on all peers of a simulation
		p.limits.changes = simulated.ChangeFeedLimit()
	}
	p.databases = newDatabases(fs, g)
	p.filterBuilder = &filterBuilder{databases: p.databases, writer: &p.writer, due: make(chan struct{}, 1)}
	p.reader = &reader{databases: p.databases, filterBuilder: p.filterBuilder, sortLimit: maxSortKeys}
	cache.Fit(p.Size())
	// Remove leftovers only after the database has opened, in case they are the only good copy.
	for _, name := range leftovers {
		if err := fs.RemoveAll(fs.PathJoin(dir, name)); err != nil {
			return nil, errors.Join(fmt.Errorf("remove leftovers of an interrupted restore: %w", err), p.Close())
		}
	}
	return p, nil
}

// Close waits for Apply, Restore and all readers, then closes the database. Running listings fail
// at their next step. Close must not be called from within a listing.
func (p *Pinset) Close() error {
	p.writer.Lock()
	defer p.writer.Unlock()
	first, err := p.close()
	if first {
		p.cache.Unref()
	}
	return err
}

// Known returns the highest command version that this peer can apply. Version returns the highest
// that the cluster has enabled.
func (p *Pinset) Known() uint32 { return p.maxVersion }
