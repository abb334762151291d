package node

import (
	"bytes"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A pin that can never fit stops before its leaves. One that only declares too much, because its blocks repeat, does not.
func TestFetchStopsAtDeclaredSize(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	empty, stop := startStoppable(t, c)
	used, err := empty.RepoSize(ctx)
	if stop(); err != nil {
		t.Fatal(err)
	}
	c.StorageMax = used + 8<<20
	a, b := start(t, testConfig(t)), start(t, c)
	joinCluster(a, b)
	size, holders := int(c.StorageMax)*5/4, []peer.AddrInfo{info(a)}
	for _, options := range []string{"pin=false&chunker=size-32768&raw-leaves=false", "pin=false&chunker=size-32768&raw-leaves=true"} {
		before := b.Stats().FetchedBytes
		err := b.Fetch(ctx, dataPin(add(t, a, random(t, size), options)), holders, nil, nil)
		if api.CodeOf(err) != api.CodeNoSpace || !strings.Contains(err.Error(), "--shard") || strings.Contains(err.Error(), c.Dir) {
			t.Errorf("%s: %v", options, err)
		}
		if fetched := b.Stats().FetchedBytes - before; fetched > uint64(size/100) {
			t.Errorf("%s: %d bytes were fetched", options, fetched)
		}
	}
	// The root's links are distinct, so only the next level shows the repetition.
	const period = 17 * 32768
	repeated := dataPin(add(t, a, bytes.Repeat(random(t, period), size/period+1), "pin=false&chunker=size-32768"))
	if err := b.Fetch(ctx, repeated, holders, nil, nil); err != nil {
		t.Fatal(err)
	}
	if missing, err := b.Check(ctx, repeated, 0, nil); err != nil || missing.Defined() {
		t.Errorf("it lacks %s, %v", missing, err)
	}
}

// A repository that is over its limit still pins what it has.
func TestLocalPinExceedsNoCapacity(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	n, stop := startStoppable(t, c)
	pin := dataPin(add(t, n, make([]byte, 32<<20), "pin=false"))
	stop()
	c.StorageMax = 1
	if err := start(t, c).Fetch(ctx, pin, nil, nil, nil); err != nil {
		t.Error(err)
	}
}
