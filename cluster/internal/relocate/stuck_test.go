package relocate

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// pendingPin returns a pinset with one tenant's pin that was never complete.
func pendingPin(t *testing.T) (*state.Pinset, api.Pin) {
	pinset, err := state.Open(vfs.NewMem(), "state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pinset.Close() })
	root := cid.MustParse("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
	pin := api.Pin{Cid: api.NewCid(root), Type: api.TypeData,
		PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: -1, ReplicationFactorMax: -1}}
	claim := api.Claim{Namespace: "acme", ID: api.ClaimID{Cid: pin.Cid}, Options: pin.PinOptions, Created: time.Now(), Pending: true}
	for i, command := range [][]byte{
		state.InitClusterCommand{ClusterID: "c", Member: api.Member{ID: peer.ID(root.Hash()), CommandVersion: state.CommandVersion}}.Encode(),
		state.RaiseVersionCommand{Version: state.CommandVersion}.Encode(),
		state.PutNamespaceCommand{Name: "acme", Mode: state.PutCreate, At: time.Now()}.Encode(),
		state.ClaimCommand{Cid: root, Pin: &pin, Put: []api.Claim{claim}, Action: "pin", At: time.Now()}.Encode(),
	} {
		if results, err := pinset.Apply(uint64(i+1), [][]byte{command}); err != nil || results[0].(*state.Result).Err != nil {
			t.Fatalf("command %d: %+v, %v", i, results, err)
		}
	}
	return pinset, pin
}

func TestStuckMoveOfTenantsPin(t *testing.T) {
	for name, test := range map[string]struct {
		leaving api.TrackerStatus
		reason  api.PinReason
		want    api.WorkerState
	}{
		"no peer has the content":   {api.StatusPinning, api.ReasonNoProviders, api.WorkerRunning},
		"the leaving holder has it": {api.StatusPinned, api.ReasonNoProviders, api.WorkerFailing},
		"the new holder is full":    {api.StatusPinning, api.ReasonDiskFull, api.WorkerFailing},
	} {
		synctest.Test(t, func(t *testing.T) {
			pinset, pin := pendingPin(t)
			info := api.GlobalPinInfo{Cid: pin.Cid, PeerMap: map[string]api.PinInfoShort{
				"a": {Status: test.leaving}, "b": {Status: api.StatusPinError, Reason: test.reason}}}
			err := (&Relocator{State: pinset}).StuckError(info, "why")
			workers := workertest.Start(t, worker.Periodic("drain", time.Minute, func(context.Context) error { return err }))
			synctest.Wait()
			if got := workers.Status("drain").State; err == nil || got != test.want {
				t.Errorf("%s: the worker is %s after the error %v", name, got, err)
			}
		})
	}
}
