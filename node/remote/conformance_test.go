package remote_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/conformance"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// An external node may hold pins of others, so it must not offer the scan for orphan pins.
func TestNoOrphanScan(t *testing.T) {
	if _, can := any((*remote.Node)(nil)).(contract.ClusterPinner); can {
		t.Error("an external node is scanned for orphan pins")
	}
}

func testLogger() *slog.Logger {
	if os.Getenv("NODE_LOG") == "" {
		return nil
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// kuboRepo is the repository of a Kubo that one peer uses.
type kuboRepo struct {
	dir   string
	owner peer.ID
}

// kuboNode is a Kubo together with a peer's connection to it, which the suite treats as one node.
type kuboNode struct {
	*remote.Node
	kubo *kubo
}

func (b kuboNode) Run(ctx context.Context) error {
	stop, err := b.kubo.open()
	if err != nil {
		return err
	}
	return errors.Join(b.Node.Run(ctx), stop())
}

func (f kuboRepo) New(t *testing.T, o conformance.Options) conformance.Node {
	k := newKubo(t, f.dir, "127.0.0.1:0")
	n, err := remote.New(remote.Config{URL: k.url(), Owner: f.owner, StallTimeout: o.StallTimeout, StallLimit: o.StallLimit, LeaseLinger: o.LeaseLinger,
		LookEvery: 100 * time.Millisecond}, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	return kuboNode{n, k}
}

func (f kuboRepo) Info(n conformance.Node) peer.AddrInfo {
	host := n.(kuboNode).kubo.node.PeerHost
	return peer.AddrInfo{ID: host.ID(), Addrs: host.Addrs()}
}

func (f kuboRepo) PinByUser(t *testing.T, n conformance.Node, c cid.Cid, mode api.PinMode) {
	t.Helper()
	user, err := coreapi.NewCoreAPI(n.(kuboNode).kubo.node)
	if err != nil {
		t.Fatal(err)
	}
	if mode == "" {
		err = user.Pin().Rm(t.Context(), path.FromCid(c))
	} else {
		err = user.Pin().Add(t.Context(), path.FromCid(c), options.Pin.Recursive(mode == api.ModeRecursive), options.Pin.Name("user"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (f kuboRepo) PinnedByUser(t *testing.T, n conformance.Node, c cid.Cid) api.PinMode {
	t.Helper()
	pinning := n.(kuboNode).kubo.node.Pinning
	for pin := range pinning.RecursiveKeys(t.Context(), true) {
		if pin.Pin.Key == c && pin.Pin.Name == "user" {
			return api.ModeRecursive
		}
	}
	for pin := range pinning.DirectKeys(t.Context(), true) {
		if pin.Pin.Key == c && pin.Pin.Name == "user" {
			return api.ModeDirect
		}
	}
	return ""
}

func (f kuboRepo) Damage(t *testing.T, _ conformance.Node, _ cid.Cid) {
	t.Fatal("an external node manages its own disk")
}

func (f kuboRepo) Wipe(t *testing.T) {
	t.Helper()
	if err := os.RemoveAll(f.dir); err != nil {
		t.Fatal(err)
	}
}

func newKuboRepo(t *testing.T) kuboRepo {
	t.Helper()
	return kuboRepo{dir: filepath.Join(t.TempDir(), "ipfs"), owner: test.RandPeerIDFatal(t)}
}

// slowCases matches the cases that wait for Kubo to stall, or make thousands of requests.
var slowCases = regexp.MustCompile("unavailable|outlives|appears|a_tree|deep_tree|many_small")

func TestConformance(t *testing.T) {
	conformance.Suite(t, func(t *testing.T) conformance.Store { return newKuboRepo(t) },
		func(t *testing.T, test func(*testing.T)) {
			if slowCases.MatchString(t.Name()) {
				slow.Test(t)
			}
			test(t)
		}, remote.Lacks)
}
