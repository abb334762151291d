package naming

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Cluster writes for the caller in the context.
type Cluster interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Barrier(context.Context) error
	RecordAudit(ctx context.Context, action, detail string) error
}

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
	ClaimsOn(cid.Cid) ([]api.Claim, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
	NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error]
	Records(kind, namespace string) iter.Seq2[state.Record, error]
}

// Routing finds and distributes signed IPNS records.
type Routing interface {
	NameRecord(ctx context.Context, name string) ([]byte, error)
	PutNameRecord(ctx context.Context, name string, data []byte) error
}

// Content reads what the cluster stores, for any caller.
type Content interface {
	Stat(context.Context, api.Path) (api.Entry, error)
}

// Deps are the dependencies of a Leader or a Service.
type Deps struct {
	Cluster   Cluster
	Pinset    Pinset
	Records   records.Table
	Directory *Directory
	Routing   Routing // nil if the node has none
	Content   Content
	// ManagerOf returns the feature that waits for the key of a name in a namespace, or "".
	ManagerOf func(namespace, name string) (string, error)
	Watcher   *watch.Watcher
	Wall      func() time.Time
	Logger    *slog.Logger
}
