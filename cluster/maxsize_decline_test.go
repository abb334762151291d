package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A decline because of max-size lifts that limit only if another peer has a larger complete copy.
// Otherwise the limit would have no effect.
func TestMaxSizeIsLiftedOnlyForLargerCopy(t *testing.T) {
	const most = 1000
	refused := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Bytes: most}
	for name, test := range map[string]struct {
		other api.PinInfoShort
		want  api.Bytes
	}{
		"a larger copy":                   {api.PinInfoShort{Status: api.StatusPinned, Bytes: most + 1}, 0},
		"one that the node let go of":     {api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonIncomplete, Bytes: most}, 0},
		"a copy that is no larger":        {api.PinInfoShort{Status: api.StatusPinned, Bytes: most}, most},
		"a copy of which no size is told": {api.PinInfoShort{Status: api.StatusPinned}, most},
		"a part that is larger":           {api.PinInfoShort{Status: api.StatusPinning, Bytes: 2 * most}, most},
		"nobody has it":                   {refused, most},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFetchWorld(t, 3, 0, nil)
				f.have(1, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, MaxSize: most}, 1, 2)
				f.others[testPeer(1)].statusOf = func(api.Cid) (api.PinInfoShort, bool) { return refused, true }
				f.others[testPeer(2)].statusOf = func(api.Cid) (api.PinInfoShort, bool) { return test.other, true }
				before := f.get(testCid(1))
				for range 3 { // declines are repeated
					if err := f.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(1), Reason: "too large", Bytes: most}); err != nil {
						t.Fatal(err)
					}
					after := f.get(testCid(1))
					if after.MaxSize != test.want || (after.Revision == before.Revision) != (test.want == most) || !after.Timestamp.Equal(before.Timestamp) {
						t.Fatalf("%+v became %+v", before, after)
					}
					if test.want == 0 {
						break // another decline would move it
					}
				}
			})
		})
	}
}
