package naming

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

// interleavedLog runs another write during a barrier.
type interleavedLog struct {
	*recordtest.Log
	write func() error
}

func (l interleavedLog) Barrier(context.Context) error { return l.write() }

// The renewer changes and then deletes the record of a removed name, at any time.
func TestNameReturnsWhileItsRecordIsCleanedUp(t *testing.T) {
	for _, c := range []struct{ restore, deleted bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%+v: %v", c, err)
			}
		}
		log, ctx := recordtest.NewLog(t), asCluster(t.Context(), api.DefaultNamespace)
		deps := Deps{Records: log.Table(), Directory: NewDirectory(log.Pinset), Wall: time.Now}
		key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8([32]byte{}))
		must(err)
		renewer := NewLeader(deps)
		e, err := renewer.add(ctx, "", key, renewer.newRecord("blog", ""))
		must(err)
		saved, secret, err := log.Pinset.RecordSecret(state.RecordKey{Kind: kind.Name, Namespace: e.Namespace, Name: e.Name})
		must(err)
		must(renewer.deleteKey(ctx, e, ""))
		removed, err := renewer.store.Get(e.Namespace, e.Name)
		must(err)

		deps.Records = records.NewTable(interleavedLog{log, sync.OnceValue(func() error {
			if c.deleted {
				return renewer.store.RemoveEntry(ctx, removed)
			}
			return renewer.store.Put(ctx, removed)
		})}, log.Pinset)
		if l := NewLeader(deps); c.restore {
			_, err = l.Restore(ctx, saved, secret)
		} else {
			_, err = l.add(ctx, "", key, l.newRecord("blog", ""))
		}
		must(err)
		if got, secret, err := renewer.store.Secret(e.Namespace, e.Name); err != nil || got.Value.Removed || !isKeyOf(secret, e.Name) {
			t.Errorf("%+v: the name is %+v, %v", c, got, err)
		}
	}
}
