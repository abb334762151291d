package denyrules

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Kind declares the records of the rules.
var Kind = records.Kind[api.DenyRule]{Name: "deny", Limit: state.MaxRecords, Check: check}

// idOf returns the name of a rule's record. It hides the CID, because every reader of the default
// namespace sees it in the audit log.
func idOf(hash multihash.Multihash) string {
	sum := sha256.Sum256(hash)
	return hex.EncodeToString(sum[:])
}

func check(entry records.Entry[api.DenyRule]) error {
	rule := entry.Value
	if err := ops.Deny.Validate(ops.DenyRequest{Cid: rule.Cid, Reason: rule.Reason}); err != nil {
		return err
	}
	if id := idOf(rule.Cid.Hash()); entry.Namespace != records.ClusterWide || entry.Name != id || rule.ID != id {
		return api.Errorf(api.CodeInvalid, "the rule for %s must have the name and ID %s, and no namespace", rule.Cid, id)
	}
	if rule.Name != "" && !bytes.Equal(reported.RuleCid(rule.Name).Hash(), rule.Cid.Hash()) {
		return api.Errorf(api.CodeInvalid, "the rule for %.300q must have the CID %s", rule.Name, reported.RuleCid(rule.Name))
	}
	if denylist.IsEmpty(rule.Cid.Cid) {
		return api.Errorf(api.CodeInvalid, "%s is an empty file, directory or object, which unrelated content shares; check the CID", rule.Cid)
	}
	return nil
}

// Store reads and changes the rules. Its reads check no rights.
type Store struct{ records records.Store[api.DenyRule] }

// NewStore returns the rules in a table.
func NewStore(table records.Table) Store { return Store{Kind.In(table)} }

// Add denies a CID for the caller in ctx. Of an existing rule, it changes only the reason.
func (s Store) Add(ctx context.Context, c api.Cid, reason string, now time.Time) (api.DenyRule, error) {
	if c.Type() == cid.Libp2pKey { // not in check, because exports may have such rules
		name, _ := api.ParseIPNSName(c.String())
		name = cmp.Or(name, "/ipns/"+c.String())
		return api.DenyRule{}, api.Errorf(api.CodeInvalid, "this is an IPNS name, so its content would stay available; "+
			"deny the CID that 'ipfs resolve %s' prints. To deny both, use 'cluster-ctl deny add %[1]s'", name)
	}
	return s.put(ctx, c, "", reason, now)
}

// AddName is like Add for a name in the form of reported.ParseRuleName.
func (s Store) AddName(ctx context.Context, name, reason string, now time.Time) (api.DenyRule, error) {
	return s.put(ctx, reported.RuleCid(name), name, reason, now)
}

func (s Store) put(ctx context.Context, c api.Cid, name, reason string, now time.Time) (api.DenyRule, error) {
	rule := api.DenyRule{ID: idOf(c.Hash()), Cid: c, Created: now.UTC().Truncate(time.Second), Creator: caller.Of(ctx).Principal()}
	if existing, err := s.records.Get(records.ClusterWide, rule.ID); err == nil {
		rule = existing.Value
	}
	rule.Reason, rule.Name = reason, cmp.Or(name, rule.Name)
	if err := check(records.Entry[api.DenyRule]{Name: rule.ID, Value: rule}); err != nil {
		return api.DenyRule{}, err
	}
	return rule, s.records.Set(ctx, records.ClusterWide, rule.ID, rule)
}

// Get returns the rule that denies a CID, or nil.
func (s Store) Get(c api.Cid) (*api.DenyRule, error) {
	entry, err := s.records.Get(records.ClusterWide, idOf(c.Hash()))
	if errors.Is(err, api.ErrNotFound) {
		return nil, nil
	}
	return &entry.Value, err
}

// List returns the rules, newest first.
func (s Store) List(ctx context.Context) ([]api.DenyRule, error) {
	entries, err := s.records.List(ctx, records.ClusterWide)
	rules := make([]api.DenyRule, len(entries))
	for i, entry := range entries {
		rules[i] = entry.Value
	}
	slices.SortFunc(rules, func(a, b api.DenyRule) int { return cmp.Or(b.Created.Compare(a.Created), cmp.Compare(a.ID, b.ID)) })
	return rules, err
}

// Remove removes the rule that denies a CID. Errors: not_found.
func (s Store) Remove(ctx context.Context, c api.Cid) error {
	err := s.records.Remove(ctx, records.ClusterWide, idOf(c.Hash()))
	if errors.Is(err, api.ErrNotFound) {
		return api.Errorf(api.CodeNotFound, "no rule of the cluster denies %s; see 'cluster-ctl deny ls', and the files in ipfs.gateway_denylists", c)
	}
	return err
}
