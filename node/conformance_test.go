package node

import (
	"os"
	"regexp"
	"testing"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/conformance"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// testRepo is the repository of one embedded node.
type testRepo struct {
	dir    string
	blocks BlockStore
}

func (f testRepo) New(t *testing.T, o conformance.Options) conformance.Node {
	c := testConfig(t)
	c.Dir, c.BlockStore, c.StorageMax = f.dir, f.blocks, o.StorageMax
	c.StallTimeout, c.StallLimit, c.LeaseLinger, c.Wanted = o.StallTimeout, o.StallLimit, o.LeaseLinger, always(o.Wanted)
	n, err := New(c, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func (f testRepo) Info(n conformance.Node) peer.AddrInfo { return info(n.(*Node)) }

func (f testRepo) PinByUser(t *testing.T, n conformance.Node, c cid.Cid, mode api.PinMode) {
	t.Helper()
	command := "pin/add?arg=" + c.String() + "&name=user&recursive=true"
	switch mode {
	case api.ModeDirect:
		command = "pin/add?arg=" + c.String() + "&name=user&recursive=false"
	case "":
		command = "pin/rm?arg=" + c.String()
	}
	if code, body := kuboRPC(t, n.(*Node), command); code != 200 {
		t.Fatalf("%s: %d %s", command, code, body)
	}
}

func (f testRepo) PinnedByUser(t *testing.T, n conformance.Node, c cid.Cid) api.PinMode {
	t.Helper()
	present, err := lookupKuboPins(t.Context(), n.(*Node).ops.open.core.Pinning, c)
	if err != nil {
		t.Fatal(err)
	}
	if name, ok := present[c][pinner.Recursive]; ok && name == "user" {
		return api.ModeRecursive
	}
	if name, ok := present[c][pinner.Direct]; ok && name == "user" {
		return api.ModeDirect
	}
	return ""
}

// Damage overwrites a block below the verifying store, and then reads it.
func (f testRepo) Damage(t *testing.T, n conformance.Node, c cid.Cid) {
	t.Helper()
	o := n.(*Node).ops.open
	bare := o.core.Repo.Datastore().(*blockrepo.Store).Datastore
	if err := bare.Put(t.Context(), blockrepo.Key(c), []byte("other bytes")); err != nil {
		t.Fatal(err)
	}
	if b, err := o.core.Blockstore.Get(t.Context(), c); err == nil {
		t.Fatalf("a damaged block was read as %d bytes", len(b.RawData()))
	}
}

func (f testRepo) Wipe(t *testing.T) {
	t.Helper()
	if err := os.RemoveAll(f.dir); err != nil {
		t.Fatal(err)
	}
}

// flatfsMatters selects the tests to repeat on flatfs, which syncs every block.
var flatfsMatters = regexp.MustCompile("a_tree|full|survive|collection|damaged|repository")

// slowCases selects the tests that wait seconds for fetches to stall, or sync many flatfs blocks.
var slowCases = regexp.MustCompile("nobody|unavailable|may_have|max-size|outlives|deep_tree|appears|flatfs/.*(fetch|collection)")

func TestConformance(t *testing.T) {
	t.Parallel()
	for _, kind := range []BlockStore{BlocksPebble, BlocksFlatfs} {
		t.Run(string(kind), func(t *testing.T) {
			conformance.Suite(t, func(t *testing.T) conformance.Store { return testRepo{t.TempDir(), kind} },
				func(t *testing.T, test func(*testing.T)) {
					if kind == BlocksFlatfs && !flatfsMatters.MatchString(t.Name()) {
						t.Skip("the block store makes no difference")
					}
					if slowCases.MatchString(t.Name()) {
						slow.Test(t)
					}
					test(t)
				}, nil)
		})
	}
}

// always returns the same list, which may be nil, for every GC run.
func always(wanted contract.Wanted) func() contract.Wanted {
	return func() contract.Wanted { return wanted }
}
