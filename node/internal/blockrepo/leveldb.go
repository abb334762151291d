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

// ParseLevelDB wraps Kubo's parser for a "levelds" spec so that queries report errors. In
// go-ds-leveldb v0.5.3 a query ends silently at an unreadable table, and GC would then treat the
// remaining pins as garbage. (INV-PINNED)
func ParseLevelDB(parse fsrepo.ConfigFromMap) fsrepo.ConfigFromMap {
	return func(params map[string]any) (fsrepo.DatastoreConfig, error) {
		c, err := parse(params)
		if err != nil {
			return nil, err
		}
		return levelConfig{c}, nil
	}
}

type levelConfig struct{ fsrepo.DatastoreConfig }

func (c levelConfig) Create(repoPath string) (repo.Datastore, error) {
	inner, err := c.DatastoreConfig.Create(repoPath)
	if err != nil {
		return nil, err
	}
	db, ok := inner.(*leveldb.Datastore)
	if !ok {
		_ = inner.Close() // nothing was written
		return nil, fmt.Errorf("unexpected levelds datastore type %T", inner)
	}
	return &levelStore{Datastore: db}, nil
}

type levelStore struct {
	*leveldb.Datastore
	closeMu sync.RWMutex // read-locked while an iterator is in use, to exclude Close
}

// Query implements ds.Datastore. A read error ends the results with that error.
func (s *levelStore) Query(_ context.Context, q query.Query) (query.Results, error) {
	s.closeMu.RLock()
	defer s.closeMu.RUnlock()
	var under *util.Range
	rest := q
	if prefix := ds.NewKey(q.Prefix).String(); prefix != "/" {
		under, rest.Prefix = util.BytesPrefix([]byte(prefix+"/")), ""
	}
	it := s.DB.NewIterator(under, nil)
	move, further := it.First, it.Next
	if len(q.Orders) > 0 { // keys are unique, so later orders have no effect
		switch q.Orders[0].(type) {
		case query.OrderByKey, *query.OrderByKey:
			rest.Orders = nil
		case query.OrderByKeyDescending, *query.OrderByKeyDescending:
			move, further, rest.Orders = it.Last, it.Prev, nil
		}
	}
	ended := false
	next := func() (query.Result, bool) {
		s.closeMu.RLock()
		defer s.closeMu.RUnlock()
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
		s.closeMu.RLock()
		defer s.closeMu.RUnlock()
		it.Release()
		return nil
	}
	return query.NaiveQueryApply(rest, query.ResultsFromIterator(q, query.Iterator{Next: next, Close: release})), nil
}

func (s *levelStore) Close() error {
	s.closeMu.Lock()
	defer s.closeMu.Unlock()
	return s.Datastore.Close()
}
