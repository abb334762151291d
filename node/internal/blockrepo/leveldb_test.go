package blockrepo

import (
	"testing"

	ds "github.com/ipfs/go-datastore"
	dstest "github.com/ipfs/go-datastore/test"
	leveldb "github.com/ipfs/go-ds-leveldb"
)

func TestLevelDBAnswersQueries(t *testing.T) {
	db, err := leveldb.NewDatastore("", nil)
	if err != nil {
		t.Fatal(err)
	}
	store := &levelStore{Datastore: db}
	defer store.Close()
	for _, test := range []func(*testing.T, ds.Datastore){dstest.SubtestPrefix, dstest.SubtestOrder, dstest.SubtestLimit, dstest.SubtestFilter, dstest.SubtestReturnSizes, dstest.SubtestManyKeysAndQuery} {
		test(t, store)
	}
}
