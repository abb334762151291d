package announce

import (
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"
)

func TestBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		early, unnoticed, during := multihash.Multihash{0, 1, 1}, multihash.Multihash{0, 1, 2}, multihash.Multihash{0, 1, 3}
		var b, restarted Backlog
		b.Update(true)
		b.Add(early)
		time.Sleep(detectionTime)
		b.Add(unnoticed)
		time.Sleep(time.Minute)
		if again := b.Update(true); again != nil {
			t.Errorf("without an outage: %v", again)
		}
		b.Update(false)
		b.Add(during)
		time.Sleep(10 * time.Hour)
		b.Update(false)
		store := ds.NewMapDatastore()
		if err := errors.Join(b.Save(t.Context(), store), restarted.Load(t.Context(), store), restarted.Load(t.Context(), store)); err != nil {
			t.Fatal(err)
		}
		for _, b := range []*Backlog{&b, &restarted} {
			if again := b.Update(true); !reflect.DeepEqual(again, []multihash.Multihash{unnoticed, during}) {
				t.Errorf("after an outage: %v", again)
			}
		}
		b.Update(false)
		for range maxBacklog {
			b.Add(early)
		}
		if again := b.Update(true); len(again) != maxBacklog {
			t.Errorf("%d roots were kept", len(again))
		}
	})
}
