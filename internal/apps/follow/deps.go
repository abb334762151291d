package follow

import (
	"context"
	"log/slog"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/claimrecord"
)

// Cluster changes pins for the caller in the context, and reads their status.
type Cluster interface {
	claimrecord.Cluster
	ClaimStatus(context.Context, api.Claim) (api.FoundPin, error)
	// Barrier waits until this peer has applied every acknowledged write.
	Barrier(context.Context) error
	RecordAudit(ctx context.Context, action, detail string) error
}

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	claimrecord.Pinset
	Namespaces() []api.Namespace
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
	Names   Names         // nil if the node cannot resolve names
	DNS     LookupTXT     // nil if the peer must not query DNS
	Pinsets PinsetHandler // nil if published pinsets cannot be followed
	Wall    func() time.Time
	Logger  *slog.Logger
}

// now returns the wall time in the precision that is stored.
func (d *Deps) now() time.Time { return d.Wall().UTC().Truncate(time.Second) }
