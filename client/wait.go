package client

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
)

// WaitFor polls the status of a CID until it is target on limit peers, and returns the last status.
// It polls immediately and then every interval, or every second if interval is 0 or the peer limits
// the request rate.
//
// Peers with status remote do not count. A limit of 0, or above the number of remaining peers,
// means all of them. A pin is stored at the limit api.PinOptions.WantedCopies; its minimum replication
// factor may be only one copy of two.
//
// WaitFor fails when too few peers can still reach the target. It gives up on a
// peer after two consecutive results with pin_error or unpin_error (the first may predate the
// awaited request), or after 15 seconds of being unreachable while no other peer is copying the
// pin. If ctx ends first, the error matches ctx.Err().
//
// It fails with not_found if the awaited pin is removed or expires, and with conflict if an unpinned
// CID is pinned again. It waits for a CID that is not in the pinset yet until ctx ends.
func (c *Client) WaitFor(ctx context.Context, id api.Cid, target api.TrackerStatus, limit int, interval time.Duration) (api.GlobalPinInfo,
	error) {
	if interval <= 0 {
		interval = time.Second
	}
	return pinwait.One(ctx, pinwait.Pin{Cid: id, Limit: limit, Anticipated: true}, target, interval,
		func() (api.GlobalPinInfo, error) { return c.Status(ctx, id, false) })
}
