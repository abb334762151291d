package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	ds "github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"

	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// dyingDisk delays every block read.
type dyingDisk struct {
	repo.Datastore
	takes time.Duration
}

func (d dyingDisk) Get(ctx context.Context, key ds.Key) ([]byte, error) {
	if strings.HasPrefix(key.String(), "/blocks/") {
		time.Sleep(d.takes)
	}
	return d.Datastore.Get(ctx, key)
}

// Check reports a missing block promptly even if each further read takes seconds.
func TestCheckReportsMissingPromptly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := dyingDisk{dssync.MutexWrap(ds.NewMapDatastore()), 3 * time.Second}
		top := merkledag.NodeWithData(nil)
		put := func(key ds.Key, value []byte) {
			if err := store.Put(t.Context(), key, value); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 100 {
			leaf := merkledag.NewRawNode(fmt.Append(nil, i))
			if err := top.AddNodeLink("", leaf); err != nil {
				t.Fatal(err)
			}
			if i > 0 {
				put(blockrepo.Key(leaf.Cid()), leaf.RawData())
			}
		}
		pin := dataPin(top.Cid())
		put(blockrepo.Key(top.Cid()), top.RawData())
		put(recordKey(top.Cid()), []byte{0xff})
		damage, err := blockrepo.OpenCorruptBlocks(t.Context(), store, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		n := &Node{ops: opTracker{running: map[uint64]operation{}, open: &openNode{core: &core.IpfsNode{Repo: &repo.Mock{D: store}},
			store: blockrepo.NewStore(store, nil, damage, false), corrupt: damage}}}
		began := time.Now()
		missing, err := n.Check(t.Context(), pin, 0, nil)
		if err != nil || missing != top.Links()[0].Cid || len(damage.List()) != 1 {
			t.Errorf("%s is missing, %v, and %d blocks are damaged", missing, err, len(damage.List()))
		}
		if reads := time.Since(began) / store.takes; reads > 3 {
			t.Errorf("it took as long as %d reads", reads)
		}
	})
}
