package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestUpdateInheritsTheLifetimeThatAFastClockSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 2, 0, nil)
		f.have(1, factors(1, 1))
		old := f.get(testCid(1))
		old.Timestamp = time.Now().AddDate(1, 0, 0)
		old.ExpireAt = old.Timestamp.Add(time.Hour)
		f.propose(state.PinCommand{Pin: old, Expect: old.Revision}.Encode())
		f.have(2, api.PinOptions{PinUpdate: testCid(1)})
		if left := time.Until(f.get(testCid(2)).ExpireAt); left != time.Hour {
			t.Errorf("the update expires in %s", left)
		}
	})
}
