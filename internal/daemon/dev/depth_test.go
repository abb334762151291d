package dev

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// depthFixture is a three-level file that one peer has and another is to pin.
type depthFixture struct {
	*testing.T
	client *client.Client // of the holder
	holder Peer
	root   api.Cid
}

const (
	leaves    = 200
	twoLevels = 1 + 2
	allLevels = twoLevels + leaves
)

func (l *depthFixture) ok(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *depthFixture) connect(p Peer) *client.Client {
	c, err := client.New(client.Config{Addrs: []string{p.REST}})
	l.ok(err)
	return c
}

// pin pins the file to a depth and waits until the holder reports the given number of blocks.
func (l *depthFixture) pin(ctx context.Context, depth int, force bool, blocks uint64) error {
	l.Helper()
	mode, err := api.ModeOfDepth(depth)
	l.ok(err)
	holder, err := api.DecodePeer(l.holder.ID)
	l.ok(err)
	options := api.PinOptions{Mode: mode, ReplicationFactorMin: 1, ReplicationFactorMax: 1, UserAllocations: []peer.ID{holder}}
	if _, err := l.client.PinPath(ctx, "/ipfs/"+l.root.String(), options, force); err != nil {
		return err
	}
	l.await(ctx, blocks)
	return nil
}

func (l *depthFixture) await(ctx context.Context, blocks uint64) {
	l.Helper()
	for {
		info, err := l.client.Status(ctx, l.root, false)
		at := info.PeerMap[l.holder.ID]
		if err == nil && at.Status == api.StatusPinned && at.Blocks == blocks {
			return
		}
		if !backoff.Sleep(ctx, 10*time.Millisecond) {
			l.Fatalf("it is %s with %d blocks, want pinned with %d: %s %v", at.Status, at.Blocks, blocks, at.Error, err)
		}
	}
}

// stored counts the blocks in the holder's repository.
func (l *depthFixture) stored() (count int) {
	l.Helper()
	_, address, err := manet.DialArgs(multiaddr.StringCast(l.holder.Proxy))
	l.ok(err)
	answer, err := http.Post("http://"+address+"/api/v0/refs/local", "", nil)
	l.ok(err)
	defer answer.Body.Close()
	for refs := json.NewDecoder(answer.Body); refs.More(); count++ {
		var ref struct{ Ref string }
		if l.ok(refs.Decode(&ref)); ref.Ref == "" {
			l.Fatalf("refs/local: %s", answer.Status)
		}
	}
	return count
}

// A depth-limited pin fetches, lists, recovers and keeps exactly those levels.
func TestPinOfSomeLevels(t *testing.T) {
	peers := startPeers(t, 2, freeShift(t, 2))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	l := &depthFixture{T: t, holder: peers[1]}
	l.client = l.connect(l.holder)
	params := api.NewAddParams()
	params.Chunker, params.NoPin, params.Local = "size-256", true, true
	body, kind := upload(1, leaves*256)
	l.ok(l.connect(peers[0]).Add(ctx, body, kind, params, func(out api.AddedOutput) error { l.root = out.Cid; return nil }))
	own := l.stored()
	has := func(when string, want int) {
		t.Helper()
		if got := l.stored() - own; got != want {
			t.Errorf("%s the holder has %d blocks, want %d", when, got, want)
		}
	}

	l.ok(l.pin(ctx, 1, false, twoLevels))
	has("at first", twoLevels)
	listed := 0
	for pin, err := range l.client.Sizes(ctx, api.PinFilter{}) {
		l.ok(err)
		if listed++; pin.Mode != "recursive-1" || pin.MaxDepth != 1 || pin.Blocks == nil || *pin.Blocks != twoLevels {
			t.Errorf("it is listed as %+v", pin)
		}
	}
	for info, err := range l.client.StatusAll(ctx, api.StatusQuery{Filter: api.StatusPinned}) {
		l.ok(err)
		if listed++; info.PeerMap[l.holder.ID].Blocks != twoLevels {
			t.Errorf("its status is listed as %+v", info)
		}
	}
	if listed != 2 {
		t.Errorf("the two lists have %d entries", listed)
	}
	_, err := l.client.Recover(ctx, l.root, false)
	l.ok(err)
	l.await(ctx, twoLevels)
	has("after recover", twoLevels)

	l.ok(l.pin(ctx, -1, false, allLevels))
	has("pinned as a whole", allLevels)
	if err := l.pin(ctx, 1, false, twoLevels); err == nil {
		t.Error("it keeps less than before, without force")
	}
	l.ok(l.pin(ctx, 1, true, twoLevels))
	_, err = l.client.RepoGC(ctx, true)
	l.ok(err)
	has("after a collection", twoLevels)
}
