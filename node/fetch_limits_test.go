package node

import (
	"context"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// A fetch stops with too_large at the size limit, and a retry downloads nothing. A pin that is
// already complete is never too large.
func TestPinSizeLimit(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	c.PinMost = 2 << 20
	a, b := start(t, testConfig(t)), start(t, c)
	joinCluster(a, b)
	const size = 8 << 20
	root := add(t, a, random(t, size), "pin=false")
	for range 2 {
		before, reported := b.Stats().FetchedBytes, uint64(0)
		err := b.Fetch(ctx, dataPin(root), []peer.AddrInfo{info(a)}, func(_, bytes uint64) { reported = bytes }, nil)
		if api.CodeOf(err) != api.CodeTooLarge || !strings.Contains(err.Error(), "2.0 MiB") || reported < c.PinMost {
			t.Errorf("after %d bytes: %v", reported, err)
		}
		if received := b.Stats().FetchedBytes - before; before > 0 && received > 0 {
			t.Errorf("the second attempt fetched %d bytes", received)
		}
	}
	own := add(t, b, random(t, size), "pin=false")
	if err := b.Fetch(ctx, dataPin(own), nil, nil, nil); err != nil {
		t.Errorf("what was added here: %v", err)
	}
}

// An existing pin is repaired regardless of its size. If only its root was pinned, the rest is
// subject to the limit.
func TestLargePinsAreRepaired(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	c.PinMost = 2 << 20
	a, b := start(t, testConfig(t)), start(t, c)
	joinCluster(a, b)
	data := random(t, 8<<20)
	pin := dataPin(add(t, a, data, "pin=false"))
	add(t, b, data, "pin=false")
	leaf := rawBlock(t, data[:256<<10]).Cid()
	direct := pin
	direct.Mode = api.ModeDirect
	for _, was := range []struct {
		pin  api.Pin
		want api.Code
	}{{direct, api.CodeTooLarge}, {pin, ""}} {
		if err := b.Pin(ctx, []api.Pin{was.pin}); err != nil {
			t.Fatal(err)
		}
		if err := b.ops.open.store.Delete(ctx, blockrepo.Key(leaf)); err != nil {
			t.Fatal(err)
		}
		if err := b.Fetch(ctx, pin, []peer.AddrInfo{info(a)}, nil, nil); err == nil != (was.want == "") || err != nil && api.CodeOf(err) != was.want {
			t.Errorf("after a pin that is %s: %v", was.pin.Mode, err)
		}
	}
	if missing, err := b.Check(ctx, pin, 0, nil); err != nil || missing.Defined() {
		t.Errorf("it lacks %s, %v", missing, err)
	}
}

// A rate-limited fetch completes and takes as long as the limit implies.
func TestFetchRateLimit(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	c := testConfig(t)
	c.FetchRate = 4 << 20
	a, b := start(t, testConfig(t)), start(t, c)
	joinCluster(a, b)
	large := add(t, a, random(t, 3<<20), "pin=false")
	small := add(t, a, random(t, 1000), "pin=false")
	for _, root := range []api.Pin{dataPin(large), dataPin(small)} {
		if err := b.Fetch(ctx, root, []peer.AddrInfo{info(a)}, nil, nil); err != nil {
			t.Fatal(err)
		}
		if missing, err := b.Check(ctx, root, 0, nil); err != nil || missing.Defined() {
			t.Errorf("%s lacks %s, %v", root.Cid, missing, err)
		}
	}
	if b.Stats().FetchWaited == 0 {
		t.Error("3 MiB at 4 MiB a second were not waited for")
	}
	if a.Stats().FetchWaited != 0 {
		t.Error("a node without a budget has waited")
	}
}

// A fetch that waits for the rate limit reports progress and can be cancelled.
func TestRateLimitedFetchCanBeCancelled(t *testing.T) {
	slow.Test(t)
	c := testConfig(t)
	c.FetchRate = 64 << 10
	a, b := start(t, testConfig(t)), start(t, c)
	joinCluster(a, b)
	root := add(t, a, random(t, 8<<20), "pin=false")
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	blocks := uint64(0)
	err := b.Fetch(ctx, dataPin(root), []peer.AddrInfo{info(a)}, func(n, _ uint64) {
		if n > 0 && n == blocks {
			cancel()
		}
		blocks = n
	}, nil)
	if api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("got %v", err)
	}
}
