package orbitdb

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// Cluster reads and changes the pins of the caller's namespace. See tenancy.Service.
type Cluster interface {
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	ClaimsEnabled() bool
	ClaimsOn(context.Context, api.Cid) ([]api.Claim, error)
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Recover(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
}

// Deps are the dependencies of a Service.
type Deps struct {
	Cluster Cluster
	Node    Node
	// Namespace returns the quota and usage of a namespace.
	Namespace func(name string) (api.Namespace, bool)
}

// Service pins databases in the namespace of the caller in each context. It is safe for concurrent use.
type Service struct {
	deps  Deps
	walks *walkLimit
}

// New returns a Service that keeps its state in the pins of deps.Cluster.
func New(deps Deps) *Service { return &Service{deps: deps, walks: newWalkLimit()} }

// metaAddress is the metadata key that marks the pin of an index. Its value, like the pin's name, is
// the database's address.
const metaAddress = "holdfast-orbitdb"

// pinsOf returns the pins of a database's indexes.
func (s *Service) pinsOf(ctx context.Context, address string) (pins []api.Pin, err error) {
	for pin, err := range s.deps.Cluster.Allocations(ctx, api.PinFilter{Name: address, Meta: map[string]string{metaAddress: address}}) {
		if err != nil {
			return nil, err
		}
		pins = append(pins, pin)
	}
	return pins, nil
}

// currentPins is pinsOf after all acknowledged writes.
func (s *Service) currentPins(ctx context.Context, address string) ([]api.Pin, error) {
	if _, err := s.deps.Cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return nil, err
	}
	return s.pinsOf(ctx, address)
}

func (s *Service) hasCopy(ctx context.Context, c api.Cid) (bool, error) {
	info, err := s.deps.Cluster.Status(ctx, c, false)
	if errors.Is(err, api.ErrNotFound) {
		return false, nil
	}
	return copies.In(info).HasCopy(), err
}

// statusWait is how long mayHaveCopy waits for the holders.
const statusWait = 500 * time.Millisecond

// mayHaveCopy is like hasCopy, but assumes that a slow holder has a copy.
func (s *Service) mayHaveCopy(ctx context.Context, c api.Cid) (bool, error) {
	short, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	has, err := s.hasCopy(short, c)
	if short.Err() != nil {
		return true, ctx.Err()
	}
	return has, err
}

// completeIndexes reads those of the indexes that some peer has in full. The others belong to
// unfinished updates, or have all their holders down.
func completeIndexes(ctx context.Context, blocks *store, pins []api.Pin, hasCopy func(context.Context, api.Cid) (bool, error)) (out []index, err error) {
	for _, pin := range pins {
		complete, err := hasCopy(ctx, pin.Cid)
		if err != nil {
			return nil, err
		}
		if complete {
			x, err := readIndex(ctx, blocks, pin.Name, pin.Cid)
			if err != nil {
				return nil, err
			}
			out = append(out, x)
		}
	}
	return out, nil
}

// Get returns a database with its heads.
func (s *Service) Get(ctx context.Context, manifest api.Cid) (api.OrbitDB, error) {
	address := api.OrbitDBAddress(manifest)
	pins, err := s.pinsOf(ctx, address)
	if err != nil {
		return api.OrbitDB{}, err
	}
	if len(pins) == 0 {
		return api.OrbitDB{}, notPinned(address)
	}
	return s.describe(ctx, pins)
}

func notPinned(address string) error {
	return api.Errorf(api.CodeNotFound, "%s is not pinned in this namespace; 'cluster-ctl orbitdb ls' lists the databases", address)
}

// describe returns the database that pins keep. It leaves out an incomplete index, whose heads a client
// might be unable to restore, unless none is complete.
func (s *Service) describe(ctx context.Context, pins []api.Pin) (api.OrbitDB, error) {
	blocks := &store{node: s.deps.Node}
	hasCopy := s.hasCopy
	if len(pins) == 1 { // the answer does not affect the heads
		hasCopy = s.mayHaveCopy
	}
	indexes, err := completeIndexes(ctx, blocks, pins, hasCopy)
	if err != nil {
		return api.OrbitDB{}, err
	}
	var incomplete []api.Cid
	for _, pin := range pins {
		if !slices.ContainsFunc(indexes, func(x index) bool { return x.cid == pin.Cid }) {
			incomplete = append(incomplete, pin.Cid)
		}
	}
	if len(indexes) == 0 {
		for _, pin := range pins {
			x, err := readIndex(ctx, blocks, pin.Name, pin.Cid)
			if err != nil {
				return api.OrbitDB{}, err
			}
			indexes = append(indexes, x)
		}
	}
	db, err := newSets(blocks).describe(ctx, indexes)
	db.Incomplete = incomplete
	return db, err
}

// List yields the databases in the order of their addresses. One that cannot be read has an Error.
func (s *Service) List(ctx context.Context) iter.Seq2[api.OrbitDB, error] {
	return func(yield func(api.OrbitDB, error) bool) {
		byAddress := map[string][]api.Pin{}
		for pin, err := range s.deps.Cluster.Allocations(ctx, api.PinFilter{NamePrefix: "/orbitdb/"}) {
			if err != nil {
				yield(api.OrbitDB{}, err)
				return
			}
			if pin.Metadata[metaAddress] == pin.Name {
				byAddress[pin.Name] = append(byAddress[pin.Name], pin)
			}
		}
		for _, address := range slices.Sorted(maps.Keys(byAddress)) {
			db, err := s.describe(ctx, byAddress[address])
			if err != nil {
				db = api.OrbitDB{OrbitDBLog: api.OrbitDBLog{Address: address, Heads: []string{}}, Error: err.Error()}
				for _, pin := range byAddress[address] {
					db.Indexes = append(db.Indexes, pin.Cid)
				}
			}
			if err := ctx.Err(); !yield(db, err) || err != nil {
				return
			}
		}
	}
}

// Unpin removes all indexes of a database. force and confirm are as in api.UnpinRequest.
func (s *Service) Unpin(ctx context.Context, manifest api.Cid, force bool, confirm string) error {
	address := api.OrbitDBAddress(manifest)
	pins, err := s.currentPins(ctx, address)
	switch {
	case err != nil:
		return err
	case len(pins) == 0:
		return notPinned(address)
	case !force && slices.ContainsFunc(pins, func(pin api.Pin) bool { return pin.Protect }):
		return api.Errorf(api.CodeProtected, "%s is protected; to unpin it anyway use 'cluster-ctl orbitdb unpin --force', or force=true in the REST API", address)
	}
	slices.SortFunc(pins, func(a, b api.Pin) int { return a.LastRequested().Compare(b.LastRequested()) }) // after a failure, the newest remains
	for _, pin := range pins {
		_, err := s.deps.Cluster.Unpin(ctx, api.UnpinRequest{Cid: pin.Cid, Force: force, Confirm: confirm})
		if err != nil && !errors.Is(err, api.ErrNotFound) {
			return err
		}
	}
	return nil
}
