package allocator_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

func sum(text string) multihash.Multihash {
	hash, err := multihash.Sum([]byte(text), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return hash
}

func testCid(n int) cid.Cid { return cid.NewCidV1(cid.Raw, sum(fmt.Sprint("content ", n))) }

func testPeer(name string) peer.ID { return peer.ID(sum("peer " + name)) }

func ids(names string) []peer.ID {
	var out []peer.ID
	for _, name := range strings.Fields(names) {
		out = append(out, testPeer(name))
	}
	return out
}

// spread lists the failure domain tags of the tests.
var spread = []string{"zone", "rack"}

// place places one pin.
func place(r allocator.Request, candidates []allocator.Candidate) (allocator.Decision, error) {
	return allocator.NewPeers(candidates, spread).Place(r)
}

func sameSet(a, b []peer.ID) bool {
	a, b = slices.Clone(a), slices.Clone(b)
	slices.Sort(a)
	slices.Sort(b)
	return slices.Equal(a, b)
}

// candidates parses "name[:flags][@zone[/rack]]". Flags: d down (neither usable nor live), x
// excluded but live, f full, l leaving, s small pins only, n only 1000 bytes free, g like n but
// with garbage.
func candidates(text string) []allocator.Candidate {
	var out []allocator.Candidate
	for _, word := range strings.Fields(text) {
		word, zone, _ := strings.Cut(word, "@")
		name, flags, _ := strings.Cut(word, ":")
		c := allocator.Candidate{ID: testPeer(name), Free: 1 << 40, Usable: true, Live: true}
		if zone != "" {
			c.Tags = map[string]string{}
			c.Tags["zone"], c.Tags["rack"], _ = strings.Cut(zone, "/")
		}
		if strings.Contains(flags, "d") {
			c.Usable, c.Live, c.Why = false, false, "down"
		}
		if strings.Contains(flags, "x") {
			c.Usable = false
		}
		if strings.Contains(flags, "f") {
			c.Free = 0
		}
		if strings.Contains(flags, "n") {
			c.Free = 1000
		}
		if strings.Contains(flags, "g") {
			c.Free, c.Garbage = 1000, 1000
		}
		if strings.Contains(flags, "s") {
			c.Most = 1000
		}
		c.Leaving = strings.Contains(flags, "l")
		out = append(out, c)
	}
	return out
}

func TestPlace(t *testing.T) {
	for _, test := range []struct {
		name         string
		min, max     int
		prefer, have string
		peers        string
		want         string // exact set, when given
		count        int    // else only its size
		contains     string
		uncopied     bool // no live holder is known to be complete
		bytes        uint64
		more         bool // bytes is a lower bound
		code         api.Code
	}{
		{name: "everywhere", min: -1, max: -1, have: "a", peers: "a b c"},
		{name: "factors missing", min: 0, max: 2, peers: "a b", code: api.CodeInvalid},
		{name: "min above max", min: 3, max: 2, peers: "a b c", code: api.CodeInvalid},
		{name: "half everywhere", min: -1, max: 2, peers: "a b c", code: api.CodeInvalid},
		{name: "new pin", min: 2, max: 2, peers: "a b c", count: 2},
		{name: "as many as there are", min: 1, max: 5, peers: "a b c", want: "a b c"},
		{name: "nothing to do", min: 1, max: 2, have: "a b", peers: "a b c d", want: "a b"},
		{name: "filled up", min: 1, max: 3, have: "a", peers: "a b c", want: "a b c"},
		{name: "the dead are replaced", min: 2, max: 2, have: "a b", peers: "a:d b c", want: "b c"},
		{name: "the dead are kept for want of others", min: 1, max: 2, have: "a b", peers: "a:d b c:d", want: "a b"},
		{name: "the dead do not count for the minimum", min: 2, max: 2, have: "a b", peers: "a:d b c:d", code: api.CodeNotEnoughPeers},
		{name: "a removed peer is dropped", min: 1, max: 2, have: "a b", peers: "b", want: "b"},
		{name: "a removed peer is replaced", min: 1, max: 2, have: "a b", peers: "b c", want: "b c"},
		{name: "excluded peers keep what they have", min: 1, max: 2, have: "a b", peers: "a:x b c", want: "a b"},
		{name: "excluded peers get nothing new", min: 1, max: 3, peers: "a:x b c", want: "b c"},
		{name: "full peers keep what they have", min: 1, max: 2, have: "a b", peers: "a:f b c", want: "a b"},
		{name: "full peers get nothing new", min: 3, max: 3, peers: "a:f b c", code: api.CodeNotEnoughPeers},
		{name: "too many: the dead go first", min: 1, max: 2, have: "a b c", peers: "a:d b c", want: "b c"},
		{name: "too many: then the excluded", min: 1, max: 2, have: "a b c", peers: "a b:x c d", want: "a c"},
		{name: "too many: the preferred stay", min: 1, max: 1, have: "a b c", prefer: "c", peers: "a b c", want: "c"},
		{name: "preferred first", min: 2, max: 2, prefer: "c a", peers: "a b c d e", want: "a c"},
		{name: "preferred only as far as usable", min: 2, max: 2, prefer: "c a z", peers: "a b c:d", want: "a b"},
		{name: "preferred does not displace", min: 1, max: 2, have: "a b", prefer: "c", peers: "a b c", want: "a b"},
		{name: "preferred beats zones", min: 2, max: 2, prefer: "a b", peers: "a@x b@x c@y", want: "a b"},
		{name: "one per zone", min: 3, max: 3, peers: "a@x b@x c@x d@y e@z", count: 3, contains: "d e"},
		{name: "a zone that is used already", min: 2, max: 2, have: "a", peers: "a@x b@x c@x d@y", want: "a d"},
		{name: "more replicas than zones", min: 4, max: 4, peers: "a@x b@x c@y d@y", want: "a b c d"},
		{name: "two zones share evenly", min: 4, max: 4, peers: "a@x b@x c@x d@x e@y f@y", count: 4, contains: "e f"},
		{name: "a zone each, whatever the racks", min: 2, max: 2, have: "a", peers: "a@x/1 b@x/2 c@y/1", want: "a c"},
		{name: "in one zone another rack", min: 2, max: 2, have: "a", peers: "a@x/1 b@x/1 c@x/1 d@x/2", want: "a d"},
		{name: "racks are those of their zones", min: 3, max: 3, have: "a b", peers: "a@x/1 b@y/2 c@x/1 d@x/2 e@y/2", want: "a b d"},
		{name: "too many: of one zone one goes", min: 1, max: 2, have: "a b c", peers: "a@x b@y c@x", count: 2, contains: "b"},
		{name: "a candidate twice", min: 2, max: 2, peers: "a a", code: api.CodeNotEnoughPeers},
		{name: "an allocation twice", min: 1, max: 2, have: "a a", peers: "a b", want: "a b"},
		{name: "a leaving peer gets nothing new", min: 2, max: 2, prefer: "a", peers: "a:l b c", want: "b c"},
		{name: "a leaving holder is kept beside its replacement", min: 1, max: 2, have: "a b", peers: "a:l b c", want: "a b c"},
		{name: "a leaving holder is kept when the others are enough", min: 1, max: 2, have: "a b c", peers: "a:l b c d", want: "a b c"},
		{name: "a leaving holder counts for the minimum", min: 2, max: 2, have: "a b", peers: "a:l b", want: "a b"},
		{name: "a dead leaving holder is replaced", min: 1, max: 2, have: "a b", peers: "a:ld b c", want: "b c"},
		{name: "dead holders are kept beside a leaving one", min: 1, max: 2, have: "a b", peers: "a:l b:d", want: "a b"},
		{name: "the zone of a leaving holder is free", min: 1, max: 1, have: "a", peers: "a:l@x b:f@x c@x", want: "a c"},
		{name: "the last copies stay", min: 1, max: 1, have: "a b", peers: "a:d b:d c d", uncopied: true, count: 3, contains: "a b"},
		{name: "the last copy stays on a removed peer", min: 1, max: 1, have: "a", peers: "b", uncopied: true, want: "a b"},
		{name: "the last copies do not count for the minimum", min: 2, max: 2, have: "a b", peers: "a:d b c:d", uncopied: true, code: api.CodeNotEnoughPeers},
		{name: "a large pin goes to a peer that accepts it", min: 1, max: 3, bytes: 1001, prefer: "a", peers: "a:s b c:s", want: "b"},
		{name: "a smaller one goes to all", min: 1, max: 3, bytes: 1000, peers: "a:s b c:s", want: "a b c"},
		{name: "one of unknown size goes to all", min: 1, max: 3, peers: "a:s b c:s", want: "a b c"},
		{name: "a holder keeps a pin above its limit", min: 1, max: 2, bytes: 1001, have: "a", peers: "a:s b:s c", want: "a c"},
		{name: "no peer accepts a large pin", min: 2, max: 2, bytes: 1001, have: "a", peers: "a:s b:s c:s", code: api.CodeNotEnoughPeers},
		{name: "a preferred peer gets it, and may decline", min: 1, max: 3, bytes: 980, prefer: "a", peers: "a:n b c:n", want: "a b"},
		{name: "a pin goes where it fits", min: 1, max: 3, bytes: 980, peers: "a:n b c:n", want: "b"},
		{name: "a smaller one fits everywhere", min: 1, max: 3, bytes: 960, peers: "a:n b c:n", want: "a b c"},
		{name: "a lower-bound size needs more space", min: 1, max: 3, bytes: 800, more: true, peers: "a:n b c:n", want: "b"},
		{name: "and goes where there is so much", min: 1, max: 3, bytes: 790, more: true, peers: "a:n b c:n", want: "a b c"},
		{name: "a holder without free space keeps the pin", min: 1, max: 2, bytes: 2000, have: "a", peers: "a:n b:n c", want: "a c"},
		{name: "garbage goes when there is no other place", min: 1, max: 2, bytes: 1900, have: "a", peers: "a:n b:n c:g", want: "a c"},
		{name: "garbage stays when there is one", min: 1, max: 1, bytes: 1900, peers: "a:n b c:g", want: "b"},
		{name: "it fits nowhere", min: 2, max: 2, bytes: 2000, have: "a", peers: "a b:n c:n", code: api.CodeNotEnoughPeers},
		{name: "a peer takes nothing above its limit", min: 1, max: 3, bytes: 1000, more: true, peers: "a:s b c:s", want: "b"},
		{name: "no peers", min: 1, max: 1, code: api.CodeNotEnoughPeers},
	} {
		t.Run(test.name, func(t *testing.T) {
			request := allocator.Request{Cid: testCid(1), Min: test.min, Max: test.max, Prefer: ids(test.prefer), Have: ids(test.have), Copied: !test.uncopied, Bytes: test.bytes, More: test.more}
			got, err := place(request, candidates(test.peers))
			if api.CodeOf(err) != test.code {
				t.Fatalf("error %v, want code %q", err, test.code)
			}
			if test.want != "" || test.count == 0 {
				if !sameSet(got.Allocations, ids(test.want)) {
					t.Errorf("allocations %v, want %v", got.Allocations, ids(test.want))
				}
			} else if len(got.Allocations) != test.count {
				t.Errorf("%d allocations, want %d", len(got.Allocations), test.count)
			}
			for _, id := range ids(test.contains) {
				if !slices.Contains(got.Allocations, id) {
					t.Errorf("%s is missing in %v", id, got.Allocations)
				}
			}
		})
	}
}

func TestNotEnoughPeersSaysWhy(t *testing.T) {
	_, err := place(allocator.Request{Cid: testCid(1), Min: 3, Max: 3, Have: ids("gone")}, candidates("a b:d c:f d:x"))
	if !errors.Is(err, api.ErrNotEnoughPeers) {
		t.Fatalf("error %v", err)
	}
	for _, part := range []string{
		"needs at least 3 peers, but 1 can hold it: " + testPeer("a").String(),
		testPeer("b").String() + " is not usable: down",
		testPeer("c").String() + " is not usable: it has no free space",
		testPeer("d").String() + " is not usable: it is not up, its IPFS node is broken, or it is excluded",
		testPeer("gone").String() + " is no longer a peer of this cluster",
	} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("error lacks %q: %v", part, err)
		}
	}
	_, err = place(allocator.Request{Cid: testCid(1), Min: 1, Max: 1, Near: testPeer("b")}, candidates("b:d"))
	if err == nil || !strings.HasPrefix(err.Error(), "the added content needs") || strings.Contains(err.Error(), testCid(1).String()) {
		t.Errorf("the error for an add names the placeholder CID: %v", err)
	}
	var many string
	for n := range 100 {
		many += fmt.Sprintf(" p%d:d", n)
	}
	_, err = place(allocator.Request{Cid: testCid(1), Min: 1, Max: 1}, candidates(many))
	if !strings.Contains(err.Error(), "and 92 more") || len(err.Error()) > 1500 {
		t.Errorf("error of %d bytes: %v", len(err.Error()), err)
	}
}

// The error for a pin that fits nowhere states the free and the needed space.
func TestNoSpaceErrorStatesSizes(t *testing.T) {
	for _, test := range []struct {
		request allocator.Request
		peers   string
		parts   []string
	}{
		{allocator.Request{Bytes: 1 << 41, More: true}, "a b c:n", []string{
			testPeer("c").String() + " is not usable: it has 1000 B free, and the pin's size is more than 2.0 TiB",
			"its size is more than 2.0 TiB (needs at least 2.5 TiB free); the emptiest other peer has 1.0 TiB free",
		}},
		{allocator.Request{Bytes: 990}, "a c:n", []string{"it has 1000 B free, and the pin's size is 990 B (needs 1020 B free)"}},
	} {
		test.request.Cid, test.request.Min, test.request.Max, test.request.Have = testCid(1), 2, 2, ids("a")
		_, err := place(test.request, candidates(test.peers))
		for _, part := range test.parts {
			if !errors.Is(err, api.ErrNotEnoughPeers) || !strings.Contains(err.Error(), part) {
				t.Errorf("error lacks %q: %v", part, err)
			}
		}
	}
}

// A pin that fits anyway is not marked Unsized.
func TestUnsized(t *testing.T) {
	for used, want := range map[uint64]bool{1000: false, 1001: true} {
		peers := candidates("a b:n")
		peers[0].Used = used
		got, err := place(allocator.Request{Cid: testCid(1), Min: 2, Max: 2, Have: ids("a")}, peers)
		if err != nil || got.Unsized != want {
			t.Errorf("a holder that has %d bytes: %+v, %v", used, got, err)
		}
	}
}

func TestReasons(t *testing.T) {
	request := allocator.Request{Cid: testCid(1), Min: 1, Max: 3, Have: ids("a gone"), Prefer: ids("c nobody"), Copied: true, Bytes: 2000}
	peers := allocator.NewPeers(candidates("a@x b:d c@x d@x e@y f:f g:s"), spread)
	got, err := peers.Place(request)
	if err != nil {
		t.Fatal(err)
	}
	reasons, err := peers.Explain(request)
	if err != nil {
		t.Fatal(err)
	}
	want := []allocator.Reason{
		{Peer: testPeer("a"), Chosen: true, Text: "kept: it was chosen before, and is up"},
		{Peer: testPeer("b"), Text: "not usable: down"},
		{Peer: testPeer("c"), Chosen: true, Text: "chosen: the request prefers it"},
		{Peer: testPeer("d"), Text: "not chosen: 3 replicas are enough, and other peers rank higher; it shares zone x with another holder"},
		{Peer: testPeer("e"), Chosen: true},
		{Peer: testPeer("f"), Text: "not usable: it has no free space"},
		{Peer: testPeer("g"), Text: "not usable: the pin exceeds its size limit of 1000 B (pins.max_size)"},
		{Peer: testPeer("gone"), Text: "dropped: it is not a peer of this cluster"},
		{Peer: testPeer("nobody"), Text: "not chosen: the request prefers it, but it is not a peer of this cluster"},
	}
	if len(reasons) != len(want) {
		t.Fatalf("reasons %+v", reasons)
	}
	for i, reason := range reasons {
		if able := strings.Contains("acde", string("abcdefg  "[i])); able != (reason.Score > 0) {
			t.Errorf("score %d of %+v", reason.Score, reason)
		}
		reason.Score, reason.Tags = 0, nil
		if want[i].Text == "" {
			want[i].Text = reason.Text
		}
		if !reflect.DeepEqual(reason, want[i]) {
			t.Errorf("reason %+v, want %+v", reason, want[i])
		}
	}
	if !slices.Equal(got.Added, ids("c e")) || !slices.Equal(got.Dropped, ids("gone")) || !slices.Equal(got.Allocations, ids("a c e")) {
		t.Errorf("decision %+v", got)
	}
}

// With too many holders, those that are complete or may have the last copy stay (INV-LAST).
func TestTooManyHolders(t *testing.T) {
	const pinned, pinning, silent = api.StatusPinned, api.StatusPinning, api.StatusClusterError
	for name, test := range map[string]struct {
		most   int
		status []api.TrackerStatus // of a, b, c and d
		want   string
	}{
		"complete holders stay":                    {2, []api.TrackerStatus{pinning, pinned, pinning, pinned}, "b d"},
		"a holder with unknown status may have it": {2, []api.TrackerStatus{pinning, api.StatusPinError, silent, pinned}, "c d"},
		"one has it":                {1, []api.TrackerStatus{silent, silent, silent, pinned}, "d"},
		"one of these may have it":  {1, []api.TrackerStatus{silent, pinning, 0, pinning}, "a c"},
		"there are not too many":    {4, []api.TrackerStatus{pinning, pinning, pinning, pinned}, "a b c d"},
		"one of those that are two": {2, []api.TrackerStatus{pinning, pinning, silent, silent}, "c d"},
	} {
		have := ids("a b c d")
		got, err := place(allocator.Request{Cid: testCid(1), Min: 1, Max: test.most, Have: have, Prefer: ids("e f"),
			Status: func(id peer.ID) api.TrackerStatus { return test.status[slices.Index(have, id)] }}, candidates("a b c d e f"))
		if err != nil || !sameSet(got.Allocations, ids(test.want)) {
			t.Errorf("%s: %v, %v", name, got.Allocations, err)
		}
	}
}
