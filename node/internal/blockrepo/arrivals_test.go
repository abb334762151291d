package blockrepo

import (
	"errors"
	"slices"
	"testing"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
)

func TestArrivals(t *testing.T) {
	_, s, _ := pinsOn(t)
	ctx, arrivals := t.Context(), s.WatchArrivals()
	defer arrivals.Close()
	for name, arrive := range map[string]func(ds.Key, []byte) error{
		"put": func(key ds.Key, data []byte) error { return s.Put(ctx, key, data) },
		"batch": func(key ds.Key, data []byte) error {
			b, err := s.Batch(ctx)
			return errors.Join(err, b.Put(ctx, key, data), b.Commit(ctx))
		},
		"read": func(key ds.Key, data []byte) error {
			err := s.Datastore.Put(ctx, key, data)
			_, failed := s.Get(ctx, key)
			return errors.Join(err, failed)
		},
	} {
		awaited, other := rawBlock(t, []byte(name)), rawBlock(t, []byte("not "+name))
		arrivals.Await(awaited.Cid())
		err := errors.Join(arrive(Key(awaited.Cid()), awaited.RawData()), arrive(Key(other.Cid()), other.RawData()))
		if got := arrivals.Take(); err != nil || !slices.Equal(got, []cid.Cid{awaited.Cid()}) {
			t.Errorf("%s: %v arrived, %v", name, got, err)
		}
	}
}
