package layout

import (
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// RecordHash returns what a claim, namespace, usage record or API token adds to Meta.RecordSum. A nil
// value adds nothing.
func RecordHash(key, value []byte) uint64 {
	if value == nil {
		return 0
	}
	var h xxhash.Digest
	h.ResetWithSeed(xxhash.Sum64(key))
	_, _ = h.Write(value) // never fails
	return h.Sum64()
}

// LoadNamespace reads a namespace. It returns nil if there is none.
func LoadNamespace(r pebble.Reader, name string) (*statepb.Namespace, error) {
	value, found, err := Get(r, NamespaceKey(name))
	if err != nil || !found {
		return nil, err
	}
	stored := &statepb.Namespace{}
	if err := stored.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode namespace %s: %w", name, err)
	}
	return stored, nil
}

// NamespaceFromProto converts a stored namespace to its API form.
func NamespaceFromProto(name string, in *statepb.Namespace) api.Namespace {
	var suspension api.Suspension
	if len(in.SuspendedFor) > 0 {
		suspension = api.Suspension{Since: time.Unix(in.SuspendedAt, 0).UTC(), Reason: string(in.SuspendedFor)}
	}
	return api.Namespace{
		Name: name, Created: time.Unix(in.Created, 0).UTC(), UnpinGuard: in.UnpinGuard, Suspension: suspension,
		Quota: api.Quota{MaxBytes: in.MaxBytes, MaxPins: in.MaxPins, MaxPending: in.MaxPending, MaxRate: in.MaxRate,
			MaxReplication: in.MaxReplication},
		Usage: api.NamespaceUsage{Pins: in.Claims, Pending: in.Pending, Bytes: in.Bytes},
	}
}

// APITokenToProto converts a token. It omits the ID, which is the key, the secret and the last use.
func APITokenToProto(t api.StoredToken) *statepb.APIToken {
	out := &statepb.APIToken{Namespace: []byte(t.Namespace), Hash: t.Hash[:], Scopes: uint32(t.Scopes), Name: []byte(t.Name),
		Creator: []byte(t.Creator), Created: Seconds(t.Created), ExpiresAt: Seconds(t.ExpiresAt), Parent: []byte(t.Parent)}
	if u := t.Upload; u != nil {
		out.Upload = &statepb.UploadGrant{MaxBytes: u.MaxBytes, Query: []byte(u.Query), Parent: []byte(u.Parent)}
	}
	return out
}

// DecodeAPIToken decodes a stored token.
func DecodeAPIToken(id string, value []byte) (api.StoredToken, error) {
	in := &statepb.APIToken{}
	if err := in.UnmarshalVTUnsafe(value); err != nil {
		return api.StoredToken{}, fmt.Errorf("decode token %s: %w", id, err)
	}
	if len(in.Hash) != 32 {
		return api.StoredToken{}, fmt.Errorf("the hash of token %s has %d bytes, want 32", id, len(in.Hash))
	}
	out := api.StoredToken{Hash: [32]byte(in.Hash), Token: api.Token{ID: id, Name: string(in.Name), Namespace: string(in.Namespace),
		Scopes: api.Scopes(in.Scopes), Created: timeOf(in.Created), Creator: string(in.Creator), ExpiresAt: timeOf(in.ExpiresAt),
		Parent: string(in.Parent), LastUsed: timeOf(in.LastUsed)}}
	if u := in.Upload; u != nil {
		out.Upload = &api.UploadGrant{MaxBytes: u.MaxBytes, Query: string(u.Query), Parent: string(u.Parent)}
	}
	return out, nil
}
