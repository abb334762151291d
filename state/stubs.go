package state

import (
	"context"
	"iter"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Dumper receives the content of a pinset from DumpAll, in the order of its fields. Nil fields are skipped.
type Dumper struct {
	Begin     func(applied uint64) error
	Namespace func(api.Namespace, []api.DailyUsage) error // all but the default namespace
	Token     func(api.StoredToken) error
	// Pin receives every placement record with its claims, oldest first. A plain pin has none.
	Pin func(api.Pin, []api.Claim) error
}

func none[T any](func(T, error) bool) {}

func (r *reader) DumpAll(ctx context.Context, now time.Time, to Dumper) error { return nil }
func (r *reader) Namespace(name string) (api.Namespace, bool) {
	return api.Namespace{Name: name}, name == api.DefaultNamespace
}
func (r *reader) Namespaces() []api.Namespace { return nil }
func (r *reader) HasClaims() bool             { return false }
func (r *reader) APIToken(id string) (api.StoredToken, bool, error) {
	return api.StoredToken{}, false, nil
}
func (r *reader) APITokens(namespace string) iter.Seq2[api.StoredToken, error] { return none }
func (r *reader) ClaimsOn(c cid.Cid) ([]api.Claim, error)                      { return nil, nil }
func (r *reader) ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)    { return nil, nil }
func (r *reader) View(namespace string, c cid.Cid) (api.Pin, bool, error)      { return r.Get(c) }
func (r *reader) NewestClaims(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Claim, error] {
	return none
}
func (r *reader) CountClaims(ctx context.Context, filter api.PinFilter) (uint64, error) {
	return 0, nil
}
func (r *reader) PendingClaims(namespace string, after api.ClaimID) iter.Seq2[api.Claim, error] {
	return none
}
func (r *reader) ReplacedClaims() iter.Seq2[api.Claim, error]             { return none }
func (r *reader) ExpiredClaims(now time.Time) iter.Seq2[api.Claim, error] { return none }
func (r *reader) NamespaceChanges(namespace string, since uint64, enough int) ([]api.Change, error) {
	return r.SomeChanges(since, enough)
}
func (r *reader) DailyUsage(namespace string, from, now time.Time) ([]api.DailyUsage, error) {
	return nil, nil
}
func (r *reader) Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	return none
}

// Claim returns the subject of a ClaimCommand as it was stored or removed, or nil for other results.
func (r *Result) Claim() (*api.Claim, error) { return nil, nil }

// View returns the pin as the namespace of a ClaimCommand's subject sees it: after the command, or
// before it if it removed the namespace's last claim. For other commands it is like Pin.
func (r *Result) View() (api.Pin, error) { return r.Pin() }

// Namespace returns the namespace that a PutNamespaceCommand stored.
func (r *Result) Namespace() api.Namespace { return api.Namespace{} }

// PlainClaim returns the default namespace's primary claim that a plain pin stands for.
func PlainClaim(pin api.Pin) api.Claim {
	return api.Claim{Namespace: api.DefaultNamespace, ID: api.ClaimID{Cid: pin.Cid}, Options: pin.PinOptions, Inherited: pin.Inherited, Created: pin.Timestamp}
}
func (c ClaimCommand) Encode() []byte           { return nil }
func (c SetSizesCommand) Encode() []byte        { return nil }
func (c PutNamespaceCommand) Encode() []byte    { return nil }
func (c RemoveNamespaceCommand) Encode() []byte { return nil }
func (c PutAPITokenCommand) Encode() []byte     { return nil }
func (c RemoveAPITokenCommand) Encode() []byte  { return nil }
func (c AuditCommand) Encode() []byte           { return nil }
func (c TrimAuditCommand) Encode() []byte       { return nil }
