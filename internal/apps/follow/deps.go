package follow

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// Cluster changes pins for the caller in the context, and reads their status.
type Cluster interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	// StatusOfClaim returns the status of a pin as if the claim were its only one.
	StatusOfClaim(api.Claim, api.Pin, api.GlobalPinInfo) api.GlobalPinInfo
	// Barrier waits until this peer has applied every acknowledged write.
	Barrier(context.Context) error
	// CheckPlacement returns the error that the caller would get for a new pin with these options.
	CheckPlacement(context.Context, api.PinOptions) error
}

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Namespace(name string) (api.Namespace, bool)
	Get(cid.Cid) (api.Pin, bool, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
	NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error]
}

// Names is an IPFS node's access to IPNS. Names have the form /ipns/KEY.
type Names interface {
	// NameRecord returns the newest signed record that the node finds. The caller must verify it.
	NameRecord(ctx context.Context, name string) ([]byte, error)
	PutNameRecord(ctx context.Context, name string, record []byte) error
	// DialOrigins tries to connect to nodes that may have a record.
	DialOrigins(ctx context.Context, origins []multiaddr.Multiaddr)
	Resolve(context.Context, api.Path) (cid.Cid, error)
}

// Deps are the dependencies of a Leader and a Service.
type Deps struct {
	Cluster Cluster
	Pinset  Pinset
	Watcher *watch.Watcher
	Records records.Table
	Names   Names                  // nil if the node cannot resolve names
	DNS     LookupTXT              // nil if the peer must not query DNS
	Owns    func(name string) bool // whether the cluster has the key of a name, or has recently removed it
	Pinsets PinsetHandler          // nil if published pinsets cannot be followed
	Wall    func() time.Time
	Logger  *slog.Logger
}

// now returns the wall time in the precision that is stored.
func (d *Deps) now() time.Time { return d.Wall().UTC().Truncate(time.Second) }
