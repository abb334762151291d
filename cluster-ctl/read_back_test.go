package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// awkward has the pieces of text that CSV, JSON, a spreadsheet or a terminal treats specially.
var awkward = []string{"a", "Poznań", "日本", "1", " ", "\u00a0", "\u3000", "\t", "\n", "\r", "\x00", "\x1b[2J", "\u202e", "\ufeff", "\ufffd",
	",", ";", `"`, "'", `\`, `\r`, "=", "+", "-", "@", "＝", "#", "{", "}", "cid", "unpinned", `"export_ends"`}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func awkwardText(r *rand.Rand) (text string) {
	for range r.IntN(5) {
		text += oneOf(r, awkward...)
	}
	return text
}

// randomPin returns a stored pin, and the options that ask for it again.
func randomPin(t *testing.T, r *rand.Rand) (api.Pin, api.PinOptions) {
	origins, err := api.ParseOrigins([]string{"/ip4/192.0.2.1/tcp/4001/p2p/" + fakePeers[0].id, "/dns4/a.example/tcp/1/p2p/" + fakePeers[1].id})
	if err != nil {
		t.Fatal(err)
	}
	factors := oneOf(r, [2]int{-1, -1}, [2]int{1, 2}, [2]int{2, 2})
	o := api.PinOptions{Name: awkwardText(r), ReplicationFactorMin: factors[0], ReplicationFactorMax: factors[1],
		Mode: oneOf(r, api.ModeRecursive, api.ModeDirect, "recursive-3"), Protect: oneOf(r, false, true), Origins: origins[:r.IntN(3)],
		ExpireAt: oneOf(r, time.Time{}, time.Unix(4e9, r.Int64N(1e9)).UTC()), Priority: oneOf(r, "", api.PriorityHigh),
		MaxSize: oneOf[api.Bytes](r, 0, 1500, 1<<60+1), ShardSize: oneOf[uint64](r, 0, 100<<20),
		Require: oneOf(r, nil, []string{"region=eu", "-disk=a:b"}), Avoid: oneOf(r, nil, []string{"zone=attic"}),
		SpreadBy: oneOf(r, nil, []string{"region", "zone"}), Metadata: map[string]string{}}
	for range r.IntN(3) {
		o.Metadata[oneOf(r, filename.Key, "name", "keyvalues", "k"+awkwardText(r))] = awkwardText(r)
	}
	pin := api.Pin{PinOptions: o, Cid: rawCid(t, fmt.Sprint(r.Int())), Type: api.TypeData, MaxDepth: o.Mode.MaxDepth(), Timestamp: fakeTime,
		Allocations: []peer.ID{mustPeer(fakePeers[0].id)}, Revision: 7}
	pin.PinUpdate = oneOf(r, api.Cid{}, rawCid(t, "an earlier version, which is gone"))
	if o.Mode == api.ModeRecursive && factors[0] > 0 && r.IntN(2) == 0 {
		pin.Sharding = &api.Sharding{State: api.ShardsStored, Layout: "x", ShardSize: 64 << 20, Erasure: oneOf[api.Erasure](r, "", "4+2")}
		o.Shard, o.ShardSize, o.Erasure = true, pin.Sharding.ShardSize, pin.Sharding.Erasure
	} else if r.IntN(2) == 0 {
		o.UserAllocations = []peer.ID{mustPeer(fakePeers[1].id), mustPeer(fakePeers[2].id)}
		pin.UserAllocations = o.UserAllocations
	}
	return pin, o
}

func TestEveryOptionThatIsStoredHasAColumn(t *testing.T) {
	fields := show.PinListing(false).Fields
	for _, option := range api.Options {
		if option.Update != api.OfRequest && !slices.ContainsFunc(fields, func(f show.Field[api.Pin]) bool { return f.Name == option.Key }) {
			t.Errorf("the CSV of 'pin ls' lacks %s; add it there and to randomPin", option.Key)
		}
	}
}

// 'pin add --from' reads every option of every pin that 'pin ls' writes as CSV or JSON.
func FuzzListingsAreReadBack(f *testing.F) {
	for seed := range uint64(100) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 0))
		var pins []api.Pin
		var sized []api.SizedPin
		var want []api.PinOptions
		for range 20 {
			pin, options := randomPin(t, r)
			pins, sized, want = append(pins, pin), append(sized, api.SizedPin{Pin: pin, Bytes: new(uint64(9)), Blocks: new(uint64(1))}), append(want, options)
		}
		for _, format := range []string{"csv", "json", "csv --size", "json --size"} {
			var out bytes.Buffer
			var err error
			screen := &show.Screen{Out: &out, CSV: strings.HasPrefix(format, "csv"), JSON: strings.HasPrefix(format, "json")}
			if strings.HasSuffix(format, "--size") {
				err = show.SizedPins(screen, show.Values(sized...), false)
			} else {
				err = show.List(screen, show.Values(pins...), show.PinListing(false))
			}
			if err = errors.Join(err, readBack(&out, pins, want)); err != nil {
				t.Errorf("%s: %v", format, err)
			}
		}
	})
}

func readBack(in io.Reader, pins []api.Pin, want []api.PinOptions) error {
	list := pinlist.NewReader(in, pinlist.Options{Namespace: api.DefaultNamespace})
	for i, pin := range pins {
		record, err := list.Next()
		if err != nil {
			return fmt.Errorf("pin %d: %w", i, err)
		}
		line, err := record.BulkLine()
		if got, want := line.Options.Query().Encode(), want[i].Query().Encode(); err != nil || line.Cid != pin.Cid || got != want {
			return fmt.Errorf("pin %d: %v\ngot  %s\nwant %s", i, err, got, want)
		}
	}
	if record, err := list.Next(); !errors.Is(err, io.EOF) || len(list.Warnings()) > 0 {
		return fmt.Errorf("after the pins: %s, %v, warnings %q", record.JSON, err, list.Warnings())
	}
	return nil
}
