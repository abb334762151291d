package node

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

func TestAdoptedRepositoryGetsPacksOnlyOnRequest(t *testing.T) {
	for _, test := range []struct {
		profile        string // empty for a repository that the node creates
		convert, packs bool
	}{{"pebbleds", false, false}, {"pebbleds-measure", false, false}, {"pebbleds", true, true}, {"", false, true}} {
		c := Config{Dir: t.TempDir(), BlockStore: BlocksPebble}.withDefaults()
		if c.Cluster.ConvertRepo = test.convert; test.profile != "" {
			c.Dir = kuboRepo(t, test.profile)
		} else if err := errors.Join(registerDatastores(), c.writeRepoFiles()); err != nil {
			t.Fatal(err)
		}
		repo, _, err := openRepo(t.Context(), c, nil, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for _, size := range []int{2 << 10, 256 << 10} {
			for b := range (gendag.File{Leaves: 4, LeafBytes: size}).All() {
				key := blockrepo.Key(b.Cid())
				err = errors.Join(err, repo.store.Put(t.Context(), key, b.RawData()), repo.store.Migrate(t.Context(), key))
			}
		}
		repo.store.EndRound(t.Context())
		if err := errors.Join(err, repo.Close()); err != nil || c.hasFile("pebbleds-packs") != test.packs {
			t.Errorf("%+v: it has packs: %t, %v", test, c.hasFile("pebbleds-packs"), err)
		}
	}
}
