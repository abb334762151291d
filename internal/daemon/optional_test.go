package daemon

import (
	"github.com/holdfast-ipfs/holdfast/internal/content/upload"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/internal/shard/index"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// Released packages find these methods at run time, and silently do less without them.
var (
	_ optional.Drainer         = remoteDestination{}
	_ optional.Finisher        = remoteDestination{}
	_ optional.Verifier        = stateMachine{}
	_ optional.RemovalObserver = collectingRaft{}
	_ optional.IndexedMonitor  = monitorWithDefaults{}
	_ optional.ShardReader     = indexedTracker{}
	_ optional.Lender          = watchedRemote{}
	_ optional.ClaimReader     = (*tenancy.Service)(nil)
	_ optional.TrafficTenancy  = (*tenancy.Service)(nil)
	_ optional.Discarder       = (*replace.Updates)(nil)
	_ optional.UploadSurveyor  = (*upload.Service)(nil)
	_ optional.StripeIndex     = (*index.Index)(nil)
	_ optional.NameAdopter     = nodeHandler{}
	_ rpc.DrainWarner          = nodeHandler{}
	_ rpc.KeyLister            = nodeHandler{}
	_ rpc.Tenancy              = clusterHandler{}
)
