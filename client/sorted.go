package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// SortedPins yields one page of pins by time or by size. For the next page, set query.After to the cursor
// of the last pin. A page with fewer pins than the limit is the last.
func (c *Client) SortedPins(ctx context.Context, query api.SortQuery) iter.Seq2[api.SortedPin, error] {
	return list(ctx, c.sender, ops.SortedPins, query)
}
