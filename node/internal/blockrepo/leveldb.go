package blockrepo

import (
	"context"
	"fmt"
	"sync"

	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	leveldb "github.com/ipfs/go-ds-leveldb"
	"github.com/ipfs/kubo/repo"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/syndtr/goleveldb/leveldb/util"
)

// ParseLevelDB is Kubo's parser of a "levelds" entry of its spec, for a datastore whose queries
// tell their errors. Those of go-ds-leveldb v0.5.3 just end where a table cannot be read, and a
// collection would take the pins behind that for garbage. (INV-PINNED)
func ParseLevelDB(kubos fsrepo.ConfigFromMap) fsrepo.ConfigFromMap {
	return func(params map[string]any) (fsrepo.DatastoreConfig, error) {
		c, err := kubos(params)
		if err != nil {
			return nil, err
		}
		return levelConfig{c}, nil
	}
}

type levelConfig struct{ fsrepo.DatastoreConfig }

// Create opens the database.
func (c levelConfig) Create(repoPath string) (repo.Datastore, error) {
	inner, err := c.DatastoreConfig.Create(repoPath)
	if err != nil {
		return nil, err
	}
	db, ok := inner.(*leveldb.Datastore)
	if !ok {
		_ = inner.Close() // nothing was written
		return nil, fmt.Errorf("the datastore levelds is a %T, which is not known", inner)
	}
	return &levelStore{Datastore: db}, nil
}

type levelStore struct {
	*leveldb.Datastore
	life sync.RWMutex // held for reading while an iterator is used: that must not meet Close
}

// Query finds what lies under a prefix. A query that cannot read on ends with an error.
func (s *levelStore) Query(_ context.Context, q query.Query) (query.Results, error) {
	s.life.RLock()
	defer s.life.RUnlock()
	var under *util.Range
	rest := q
	if prefix := ds.NewKey(q.Prefix).String(); prefix != "/" {
		under, rest.Prefix = util.BytesPrefix([]byte(prefix+"/")), ""
	}
	it := s.DB.NewIterator(under, nil)
	move, further := it.First, it.Next
	if len(q.Orders) > 0 { // keys differ, so further orders decide nothing
		switch q.Orders[0].(type) {
		case query.OrderByKey, *query.OrderByKey:
			rest.Orders = nil
		case query.OrderByKeyDescending, *query.OrderByKeyDescending:
			move, further, rest.Orders = it.Last, it.Prev, nil
		}
	}
	ended := false
	next := func() (query.Result, bool) {
		s.life.RLock()
		defer s.life.RUnlock()
		if ended {
			return query.Result{}, false
		}
		if ended = !move(); ended {
			err := it.Error()
			return query.Result{Error: err}, err != nil
		}
		move = further
		entry := query.Entry{Key: string(it.Key()), Size: len(it.Value())}
		if !q.KeysOnly {
			entry.Value = append([]byte{}, it.Value()...)
		}
		return query.Result{Entry: entry}, true
	}
	release := func() error {
		s.life.RLock()
		defer s.life.RUnlock()
		it.Release()
		return nil
	}
	return query.NaiveQueryApply(rest, query.ResultsFromIterator(q, query.Iterator{Next: next, Close: release})), nil
}

// Close closes the database.
func (s *levelStore) Close() error {
	s.life.Lock()
	defer s.life.Unlock()
	return s.Datastore.Close()
}
