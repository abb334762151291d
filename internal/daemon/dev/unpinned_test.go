package dev

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// An upload stops counting as unpinned once it has been pinned, also if the pin is gone before the next upload.
func TestUploadsThatArePinnedLater(t *testing.T) {
	p, quota := startPeers(t, 1, freeShift(t, 1))[0], api.NamespaceChange{MaxBytes: new(uint64(10_000))}
	text := func(round int) string { return fmt.Sprintf("%2000d", round) }
	store := func(c tenant, command string, round int) api.Cid {
		return must(api.DecodeCid(c.kuboMatch(command, `(Qm|baf)\w{44,}`, text(round))))(c.t)
	}
	for name, command := range map[string]string{"add": "add?pin=false", "block": "block/put"} {
		t.Run(name, func(t *testing.T) {
			c := newTenant(t, p, name, quota)
			for round := range 12 {
				id := store(c, command, round)
				must(c.Pin(t.Context(), id, api.PinOptions{}))(t)
				c.unpin(id)
			}
			for round := range 6 {
				c.unpin(c.pinned(fmt.Sprint("other content ", round), api.PinOptions{}))
				if strings.Contains(c.kuboCall(command, text(100+round)), "without a pin") {
					return
				}
			}
			t.Error("uploads that are never pinned exceed the quota")
		})
	}
	t.Run("replace", func(t *testing.T) {
		c, path := newTenant(t, p, "replace", quota), ""
		for round := range 7 {
			path = "/" + c.pinning(202, "POST", path, pinBody(store(c, "add?pin=false", round), "")).RequestID
			eventually(t, "the old request is gone", func() bool { return must(c.Namespace(t.Context(), "replace"))(t).Usage.Pins == 1 })
		}
	})
}
