package mirror

import (
	"context"
	"iter"
	"log/slog"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// Cluster changes pins for the caller in the context, and reports their statuses.
type Cluster interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	Barrier(context.Context) error
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Recover(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	StatusAll(context.Context, api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
	Sizes(context.Context, api.PinFilter) iter.Seq2[api.SizedPin, error]
}

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
	NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error]
	Audit(context.Context, api.AuditQuery) iter.Seq2[api.AuditRecord, error]
	Applied() uint64
	HasClaims() bool
	Namespaces() []api.Namespace
	Namespace(name string) (api.Namespace, bool)
	View(namespace string, c cid.Cid) (api.Pin, bool, error)
	NamespaceChanges(namespace string, since uint64, enough int) ([]api.Change, error)
}

// Node stores blocks and fetches them from other nodes.
type Node interface {
	Block(context.Context, cid.Cid) ([]byte, error)
	PutBlocks(context.Context, []blocks.Block) error
	Lease(context.Context) (release func(), err error)
}

// Deps are the dependencies of a Publisher or a Follower.
type Deps struct {
	Cluster Cluster
	Pinset  Pinset
	Records records.Table
	Node    Node
	Watcher *watch.Watcher
	Wall    func() time.Time
	Logger  *slog.Logger
}

const blockTimeout = time.Minute

// read implements pinindex.Reader.
func (d Deps) read(ctx context.Context, c cid.Cid) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, blockTimeout)
	defer cancel()
	return d.Node.Block(ctx, c)
}

// statusBatch is how many pins one status query names.
const statusBatch = 256

// sizes returns the sizes of those of a namespace's pins of which some peer has a complete copy.
func (d Deps) sizes(ctx context.Context, namespace string, cids []api.Cid) (map[api.Cid]uint64, error) {
	sizes := map[api.Cid]uint64{}
	if len(cids) == 0 {
		return sizes, nil
	}
	for info, err := range d.Cluster.StatusAll(ctx, api.StatusQuery{Cids: cids, Pins: api.PinFilter{Namespace: namespace}, OmitRemote: true}) {
		if err != nil {
			return nil, err
		}
		if reports := copies.In(info); reports.HasCopy() {
			sizes[info.Cid] = reports.Size
		}
	}
	return sizes, ctx.Err()
}
