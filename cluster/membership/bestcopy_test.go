package membership

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The blocks that an unproven holder reports are no reason to give up those of the leaving peer.
func TestBestCopyBesideAnUnprovenOne(t *testing.T) {
	const id = peer.ID("leaving")
	info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
		id.String(): {Status: api.StatusPinError, Reason: api.ReasonIncomplete, Blocks: 8},
		"other":     {Status: api.StatusPinned, Blocks: 9, UnprovenSince: new(time.Unix(1, 0))},
	}}
	if !hasBestCopy(info, id, api.IsolationSince) {
		t.Error("the peer may be removed")
	}
}

// An abandoned pin delays a peer's removal if it may hide the only copy of a shallower pin.
func TestBestCopyOfAnAbandonedPin(t *testing.T) {
	const id = peer.ID("leaving")
	for name, test := range map[string]struct {
		namespace string
		version   uint32
		shallow   []api.ShallowCopy
		want      bool
	}{
		"a tenant's":            {"a", api.IsolationSince, nil, false},
		"beside a direct claim": {"a", api.IsolationSince, []api.ShallowCopy{{Mode: api.ModeDirect, Complete: true}}, true},
		"on an earlier release": {"a", api.IsolationSince - 1, nil, true},
		"a deepened plain pin":  {"", api.IsolationSince, nil, true},
	} {
		info := api.GlobalPinInfo{Namespace: test.namespace, PeerMap: map[string]api.PinInfoShort{
			id.String(): {Status: api.StatusPinError, Reason: api.ReasonTooLarge, Blocks: 3, Shallow: test.shallow},
			"other":     {Status: api.StatusRemote},
		}}
		if got := hasBestCopy(info, id, test.version); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
