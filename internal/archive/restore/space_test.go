package restore

import (
	"context"
	"iter"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
)

// threePeers has 100 bytes free on each, beside a peer that is down and one that drains.
type threePeers struct{ Cluster }

func (threePeers) Peers(context.Context) iter.Seq2[api.ID, error] {
	free, much := new(uint64(100)), new(uint64(1000))
	return func(yield func(api.ID, error) bool) {
		for _, id := range []api.ID{{FreeBytes: free}, {FreeBytes: free}, {FreeBytes: free}, {FreeBytes: much, Error: "down"}, {FreeBytes: much, DrainPinsLeft: much}} {
			if !yield(id, nil) {
				return
			}
		}
	}
}

func TestDryRunComparesTheFreeSpace(t *testing.T) {
	for name, test := range map[string]struct {
		pins, copies    int
		bytes, distinct uint64
		code            api.Erasure
		needed          uint64
		warning         string
	}{
		"fits":                   {pins: 1, copies: 3, bytes: 100, needed: 300},
		"replicas do not fit":    {pins: 2, copies: 2, bytes: 90, needed: 360, warning: "have 300 B free"},
		"on every peer":          {pins: 2, copies: api.Everywhere, bytes: 60, needed: 360, warning: "have 300 B free"},
		"more copies than peers": {pins: 1, copies: 9, bytes: 60, needed: 180},
		"larger than a peer":     {pins: 1, copies: 1, bytes: 101, needed: 101, warning: "any peer"},
		"in stripes":             {pins: 1, copies: 3, bytes: 180, code: "2+1", needed: 270},
		"shared blocks":          {pins: 8, copies: 2, bytes: 90, distinct: 90, needed: 180},
	} {
		var log strings.Builder
		r := &run{Options: Options{DryRun: true, Log: &log, DistinctBytes: test.distinct}, cluster: threePeers{}}
		r.summary.Space = r.readSpace(t.Context())
		for range test.pins {
			it := &item{options: api.PinOptions{ReplicationFactorMin: test.copies}, sharded: test.code != "", code: test.code, extent: archive.Extent{Bytes: test.bytes}}
			if _, err := r.restoreGroup(t.Context(), &group{items: []*item{it}, bytes: test.bytes}); err != nil {
				t.Fatal(err)
			}
		}
		r.warnOfSpace()
		if text := log.String(); r.summary.Space.Needed != test.needed || !strings.Contains(text, test.warning) || (text == "") != (test.warning == "") {
			t.Errorf("%s: %+v, %q", name, r.summary.Space, text)
		}
	}
}
