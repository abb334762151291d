package simnode

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// The relay's reminders have zeros as content, which a fetch would store.
func TestOwnRequestsGetNoReminders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, block := NewSwarm().Enter("a", nil), blocks.NewBlock([]byte("content"))
		reminder, err := blocks.NewBlockWithCid(make([]byte, len(block.RawData())), block.Cid())
		if err != nil {
			t.Fatal(err)
		}
		arrivals, err := h.Bitswap().GetBlocks(t.Context(), []cid.Cid{block.Cid()})
		if err != nil {
			t.Fatal(err)
		}
		_ = h.Remind(t.Context(), reminder) // it never fails
		time.Sleep(time.Minute)
		_ = h.Bitswap().NotifyNewBlocks(t.Context(), block) // nor does this
		if got := <-arrivals; !bytes.Equal(got.RawData(), block.RawData()) {
			t.Errorf("the request got %q", got.RawData())
		}
	})
}
