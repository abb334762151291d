package cluster

import (
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
	"github.com/holdfast-ipfs/holdfast/internal/replica/gc"
)

// Lead finds these methods at run time, and without them would remove stripes that pending pins need.
var _ sharding.Guard = (*gc.Coordinator)(nil)
