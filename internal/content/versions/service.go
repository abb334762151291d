package versions

import (
	"context"
	"iter"
	"mime/multipart"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// The metadata of the claims.
const (
	metaName   = managed.SyncNameKey
	metaNumber = "holdfast-sync-version"
	metaTime   = "holdfast-sync-time"
)

// Cluster changes the pins of the caller in each context.
type Cluster interface {
	replace.Cluster
	writeack.Cluster
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	Allocate(context.Context, api.PinOptions) (api.Placement, error)
}

// Pinset reads this peer's replica.
type Pinset interface {
	replace.Pinset
	Version() uint32
	Namespace(name string) (api.Namespace, bool)
	NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error]
	ReplacedClaims() iter.Seq2[api.Claim, error]
}

// Adder imports uploads; see adder.Adder.
type Adder interface {
	Add(context.Context, *multipart.Reader, api.AddParams, func(api.AddedOutput) error) error
}

// PinFunc commits the pin of an add.
type PinFunc func(context.Context, api.PinRequest) (api.PinResult, error)

// Service serves the versions of the caller in each context.
type Service struct {
	Cluster Cluster
	Pinset  Pinset
	Records records.Table
	Adder   func(api.PinOptions, PinFunc) Adder                         // returns one that places by these options alone, and pins through that function
	Verify  func(context.Context, reuse.Existing) (intact int, _ error) // see reuse.Peers.Verify
	Wall    func() time.Time
}

// Bindings returns the operations of the service.
func (s Service) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.SyncVersions.Bind(s.list),
		ops.SyncOptions.Bind(s.options),
		ops.SaveSyncOptions.Bind(operation.NoResponse(s.saveOptions)),
		ops.SyncCheck.Bind(s.check),
		ops.SyncUpload.Bind(s.upload),
		ops.SyncPromote.Bind(operation.NoResponse(s.promote)),
		ops.SyncRetire.Bind(s.retire),
		ops.SyncDropParts.Bind(operation.NoResponse(s.dropParts)),
	}
}

func versionKey(name string) string { return managed.SyncVersionKey(name) }

// partKey does not have the form of a version's key, because a part in the trash would only use up the quota.
func partKey(name string) string { return "part" + versionKey(name) }

func numberOf(claim api.Claim) uint64 {
	number, _ := strconv.ParseUint(claim.Options.Metadata[metaNumber], 10, 63) // a part has none
	return number
}

func describe(claim api.Claim) api.SyncVersion {
	return api.SyncVersion{Cid: claim.ID.Cid, Number: numberOf(claim), Part: !claim.ID.IsRequest(),
		Retired: claim.ReplacedBy.Defined(), Protected: claim.Options.Protect, Created: claim.Created}
}

// claims returns the current claims of a name, newest first. Every peer gives concurrent versions the same order.
func (s Service) claims(ctx context.Context, name string) (versions, parts []api.Claim, err error) {
	by, err := caller.Require(ctx)
	if err == nil {
		_, err = s.Cluster.ReadAt(ctx, api.ReadPoint{Consistent: true})
	}
	if err != nil {
		return nil, nil, err
	}
	for claim, err := range s.Pinset.NewestClaims(ctx, api.PinFilter{Namespace: by.In(), Meta: map[string]string{metaName: name}}) {
		switch {
		case err != nil:
			return nil, nil, err
		case claim.ID.Key == versionKey(name):
			versions = append(versions, claim)
		case claim.ID.Key == partKey(name):
			parts = append(parts, claim)
		}
	}
	slices.SortStableFunc(versions, func(a, b api.Claim) int { return Compare(b, a) })
	return versions, parts, nil
}

func (s Service) list(ctx context.Context, name string) (out []api.SyncVersion, _ error) {
	versions, parts, err := s.claims(ctx, name)
	for _, claim := range append(versions, parts...) {
		out = append(out, describe(claim))
	}
	return out, err
}
