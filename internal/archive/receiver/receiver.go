package receiver

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxConcurrent limits the concurrent calls that one request makes for single pins or records.
const maxConcurrent = 64

// Cluster acts for the caller in the context.
type Cluster interface {
	Barrier(context.Context) error
	statusquery.Source
	Recover(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error)
	PutWebhook(context.Context, api.StoredWebhook) error
}

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	GetMany([]cid.Cid, []api.Pin) error
	Webhook(namespace, id string) (api.StoredWebhook, bool, error)
	APIToken(id string) (api.StoredToken, bool, error)
	Members() ([]api.Member, error)
	Awaited() uint64
	Version() uint32
}

// Importer stores the batches of an import.
type Importer interface {
	Tenants(context.Context) (importer.TenantsResult, error)
	ImportTenants(context.Context, *importer.Lines) (importer.ImportResult, error)
	// Import allocates new pins to holders, if there are any.
	Import(ctx context.Context, pins *importer.Lines, holders []peer.ID) (importer.ImportResult, error)
}

// Adder sends blocks to peers.
type Adder interface {
	Store(context.Context, api.Placement, api.PinOptions, iter.Seq2[api.Block, error], func(holders []peer.ID) error) error
	StoreLayout(context.Context, api.PinOptions, iter.Seq2[api.Block, error], func(layout string) error) error
}

// Receiver serves the requests of a restore. All its fields are required.
type Receiver struct {
	Cluster  Cluster
	Pinset   Pinset
	Importer Importer
	Adder    Adder
	Place    func(context.Context, ops.RestorePlacement) (api.Placement, error)
	Denies   func(multihash.Multihash) (bool, error)
	// PlaceShard reserves nothing.
	PlaceShard func(context.Context, ops.PlaceShardRequest) (ops.ShardPlacement, error)
	// Peers finds the blocks that an interrupted restore has left. LocalBlock and NewSession read them.
	Peers      *reuse.Peers
	LocalBlock func(context.Context, cid.Cid) ([]byte, error)
	NewSession func() contract.Reading
	// RestoreRecord stores a record with its secret unless the cluster has it.
	RestoreRecord func(_ context.Context, _ state.Record, _ state.Secret, standby bool) (changed bool, err error)
	Public        bool // IPNS records may leave the cluster
}

// Bindings returns the operations that the receiving peer answers.
func (r Receiver) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.RestoreTenants.Bind(operation.NoRequest(r.tenants)),
		ops.RestoreCheck.Bind(r.check),
		ops.RestoreBlocks.Bind(r.stored),
		ops.RestoreRecords.Bind(r.records),
		ops.RestoreContent.Bind(r.content),
		ops.RestoreSecrets.Bind(r.secrets),
	}
}

func (r Receiver) tenants(ctx context.Context) (operation.File, error) {
	tenants, err := r.Importer.Tenants(ctx)
	tenants.NamesOnStandby = r.Public
	return operation.File{Name: "tenants.json", Write: func(w io.Writer) error { return json.NewEncoder(w).Encode(tenants) }}, err
}

func (r Receiver) records(ctx context.Context, batch []byte) (api.RestoreResult, error) {
	lines := importer.LinesOf(batch)
	for first := range lines.All() {
		if first.Namespace != nil || first.Token != nil {
			return resultOf(r.Importer.ImportTenants(ctx, lines))
		}
		break
	}
	return resultOf(r.Importer.Import(ctx, lines, nil))
}

func (r Receiver) content(ctx context.Context, body io.Reader) (result api.RestoreResult, err error) {
	request, err := wire.Read(body)
	if err != nil {
		return result, err
	}
	if request.Single {
		return r.single(ctx, request)
	}
	return r.whole(ctx, request)
}

// whole stores all blocks of a request on each of its holders.
func (r Receiver) whole(ctx context.Context, request wire.Request) (result api.RestoreResult, _ error) {
	members, err := r.Pinset.Members()
	if err != nil {
		return result, err
	}
	request.Holders = slices.DeleteFunc(request.Holders, func(id peer.ID) bool { // a pin without a copy keeps its removed holders
		return !slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == id })
	})
	request.Affinity = r.peersWith(ctx, request.Stored)
	placement, err := r.Place(ctx, request.RestorePlacement)
	if err != nil {
		return result, err
	}
	pins := importer.LinesOf(request.Pins)
	if request.Verify { // a node keeps a corrupt block in place of a new one until it has noticed
		r.retry(ctx, pins)
	}
	options := request.PinOptions()
	options.Prefer = nil
	err = r.Adder.Store(ctx, placement, options, r.blocksOf(ctx, request), func(holders []peer.ID) (err error) {
		if result, err = resultOf(r.Importer.Import(ctx, pins, holders)); err == nil && request.Exists {
			r.retry(ctx, pins)
		}
		return err
	})
	return result, err
}

// retry makes the holders of pins check them, and fetch again what is missing. It ignores failures: an
// unreachable holder tries when it returns, and the client waits for the outcome.
func (r Receiver) retry(ctx context.Context, pins *importer.Lines) {
	var calls errgroup.Group
	calls.SetLimit(maxConcurrent)
	var last api.Cid
	for record := range pins.All() {
		if id := record.Pin.Cid; id.Defined() && id != last { // the claims on a CID are adjacent
			last = id
			calls.Go(func() error { _, err := r.Cluster.Recover(ctx, id, false); return err })
		}
	}
	_ = calls.Wait()
}

func resultOf(imported importer.ImportResult, err error) (api.RestoreResult, error) {
	result := api.RestoreResult{Changed: imported.Changed, Unchanged: imported.Unchanged}
	for _, f := range imported.Failed {
		result.Failed = append(result.Failed, api.RestoreFailure{Cid: f.Cid, Namespace: f.Namespace, Key: f.Key, Reason: f.Error.Code, Message: f.Error.Error()})
	}
	return result, err
}
