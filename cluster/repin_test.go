package cluster

import (
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// TestPinnedAgain checks that pinning again keeps the options that the request omits, and never
// shortens what another request relies on.
func TestPinnedAgain(t *testing.T) {
	soon, late := time.Now().Add(time.Hour).UTC().Truncate(time.Second), time.Now().Add(48*time.Hour).UTC().Truncate(time.Second)
	first := api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3, Name: "mine", ExpireAt: late, Metadata: map[string]string{"a": "1", "b": "2"}}
	for _, test := range []struct {
		name  string
		again api.PinOptions
		want  func(*api.PinOptions)
	}{
		{"without options", api.PinOptions{}, func(o *api.PinOptions) { o.ExpireAt = time.Time{} }},
		{"with a name", api.PinOptions{Name: "yours", ExpireAt: late}, func(o *api.PinOptions) { o.Name = "yours" }},
		{"with metadata", api.PinOptions{Metadata: map[string]string{"b": "3", "c": "4"}, ExpireAt: late}, func(o *api.PinOptions) { o.Metadata = map[string]string{"a": "1", "b": "3", "c": "4"} }},
		{"with fewer replicas", api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2, ExpireAt: late}, func(o *api.PinOptions) { o.ReplicationFactorMin, o.ReplicationFactorMax = 1, 2 }},
		{"with a minimum", api.PinOptions{ReplicationFactorMin: 1, ExpireAt: late}, func(o *api.PinOptions) { o.ReplicationFactorMin = 1 }},
		{"with a maximum", api.PinOptions{ReplicationFactorMax: 2, ExpireAt: late}, func(o *api.PinOptions) { o.ReplicationFactorMin, o.ReplicationFactorMax = 2, 2 }},
		{"everywhere", api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1, ExpireAt: late}, func(o *api.PinOptions) { o.ReplicationFactorMin, o.ReplicationFactorMax = -1, -1 }},
		{"for a shorter time", api.PinOptions{ExpireAt: soon}, func(*api.PinOptions) {}},
		{"for a longer time", api.PinOptions{ExpireAt: late.Add(time.Hour)}, func(o *api.PinOptions) { o.ExpireAt = late.Add(time.Hour) }},
	} {
		for how, holders := range map[string][]peer.ID{"pinned": nil, "added": {testPeer(1), testPeer(2)}} {
			t.Run(test.name+" "+how, func(t *testing.T) {
				w := newWorld(t, 3, nil)
				if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), first)); err != nil {
					t.Fatal(err)
				}
				request := pinRequest(testCid(1), test.again)
				request.Keep, request.Allocations = true, holders
				result, err := w.cluster.Pin(t.Context(), request)
				if err != nil {
					t.Fatal(err)
				}
				want := first
				want.Mode, want.Metadata = api.ModeRecursive, maps.Clone(first.Metadata)
				test.want(&want)
				if !result.Pin.Same(want) {
					t.Errorf("got  %+v\nwant %+v", result.Pin.PinOptions, want)
				}
			})
		}
	}
}

// TestPermanentPinStays checks that a permanent pin gets no expiry from a temporary request for the
// same content or from a pin update, only from a request that replaces it.
func TestPermanentPinStays(t *testing.T) {
	w := newWorld(t, 3, nil)
	soon := time.Now().Add(time.Hour)
	pin := func(c int, o api.PinOptions, keep bool) api.Pin {
		t.Helper()
		request := pinRequest(testCid(c), o)
		request.Keep = keep
		result, err := w.cluster.Pin(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		return result.Pin
	}
	pin(1, api.PinOptions{Name: "for ever"}, true)
	pin(2, api.PinOptions{Name: "for a while", ExpireAt: soon}, true)
	if got := pin(1, api.PinOptions{ExpireAt: soon}, true); !got.ExpireAt.IsZero() {
		t.Errorf("it ends at %s", got.ExpireAt)
	}
	if got := pin(1, api.PinOptions{PinUpdate: testCid(2)}, true); !got.ExpireAt.IsZero() || got.Name != "for ever" {
		t.Errorf("after an update: %q until %s", got.Name, got.ExpireAt)
	}
	if got := pin(1, api.PinOptions{PinUpdate: testCid(2)}, false); !got.ExpireAt.IsZero() || got.Name != "for a while" {
		t.Errorf("after an update that replaces the pin: %q until %s", got.Name, got.ExpireAt)
	}
	if got := pin(1, api.PinOptions{ExpireAt: soon}, false); got.ExpireAt.IsZero() || got.Name != "for a while" {
		t.Errorf("it was not changed: %q until %s", got.Name, got.ExpireAt)
	}
}

// A peer unpins its previous MFS root automatically, so a user's pin of the same CID must not look
// like the peer's, whichever came first.
func TestUserPinOfMFSRoot(t *testing.T) {
	digest, err := multihash.Sum([]byte("a folder"), multihash.IDENTITY, -1)
	if err != nil {
		t.Fatal(err)
	}
	root := api.NewCid(cid.NewCidV1(cid.DagProtobuf, digest))
	files := api.PinRequest{Cid: root, Keep: true, Options: api.PinOptions{Name: "files of a",
		Metadata: map[string]string{api.MetaFilesOf: testPeer(1).String(), api.MetaFilesIn: "repository"}}}
	direct := api.PinOptions{Name: "mine", Mode: api.ModeDirect}
	for name, requests := range map[string][]api.PinRequest{
		"kept":            {files, {Cid: root, Options: api.PinOptions{Name: "mine"}, Keep: true}},
		"replaced":        {files, {Cid: root, Options: api.PinOptions{Name: "mine"}}},
		"kept and again":  {files, {Cid: root, Options: api.PinOptions{Name: "mine"}, Keep: true}, files},
		"pinned before":   {{Cid: root, Options: api.PinOptions{Name: "mine"}}, files},
		"pinned directly": {{Cid: root, Options: direct}, files},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3, nil)
			for i, request := range requests {
				request.RequestID = fmt.Sprint(i)
				if _, err := w.cluster.Pin(t.Context(), request); err != nil {
					t.Fatal(err)
				}
			}
			if pin := w.get(root); pin.Name != "mine" || len(pin.Metadata) > 0 || pin.Mode != api.ModeRecursive {
				t.Errorf("stored as %+v", pin)
			}
		})
	}
	w := newWorld(t, 3, nil)
	for i := range 2 {
		files.RequestID = fmt.Sprint(i)
		if result, err := w.cluster.Pin(t.Context(), files); err != nil || len(result.Pin.Metadata) != 2 {
			t.Errorf("the peer's own: %+v, %v", result, err)
		}
	}
}

// An updated pin gets the full lifetime of its predecessor, however little of that was left.
// Otherwise nightly updates would all expire with the first.
func TestUpdateKeepsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		const stays = time.Hour
		options := api.PinOptions{ExpireAt: time.Now().Add(stays)}
		for i := range 4 {
			result, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), options))
			if err != nil {
				t.Fatal(err)
			}
			if left := time.Until(result.Pin.ExpireAt); left > stays || left < stays-time.Second {
				t.Errorf("the version %d stays for %s", i, left)
			}
			options = api.PinOptions{PinUpdate: testCid(i)}
			time.Sleep(stays - time.Minute)
		}
		if result, err := w.cluster.Pin(t.Context(), pinRequest(testCid(9), api.PinOptions{PinUpdate: testCid(3), ExpireAt: time.Now().Add(time.Minute)})); err != nil || time.Until(result.Pin.ExpireAt) > time.Minute {
			t.Errorf("one that names its end: %+v, %v", result.Pin, err)
		}
	})
}
