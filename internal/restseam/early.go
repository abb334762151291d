package restseam

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Early has the calls to other peers that a request makes while it waits for its read index. Each may be nil.
type Early struct {
	// Status asks the holders of a pin. A status that is read with the returned context uses their answers.
	Status func(context.Context, api.Cid) (context.Context, context.CancelFunc)
	// Path calls wait, and meanwhile starts to fetch the blocks along a path. That goes on until stop is called.
	Path func(ctx context.Context, path api.Path, wait func()) (stop func())
}
