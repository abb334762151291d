package meter

import (
	"context"
	"errors"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
	"github.com/holdfast-ipfs/holdfast/state"
)

// batch collects the changes of one round.
type batch struct {
	sizes    []state.ClaimSize // measured sizes of claims whose pin need not change
	commands [][]byte
	usage    map[string]api.Namespace // by name: each namespace, with this round's sizes added to its usage
}

// settle commits the sizes of complete pins and then new fetch limits for the others, which take
// those sizes into account. A command that conflicts with another write is left to the poll that follows that write.
func (m *Meter) settle(ctx context.Context, polled []*observation) error {
	b := &batch{usage: map[string]api.Namespace{}}
	for _, wantComplete := range []bool{true, false} {
		for _, o := range polled {
			if o.HasCopy() == wantComplete {
				if err := m.plan(b, o); err != nil {
					return err
				}
			}
		}
	}
	if len(b.sizes) > 0 {
		b.commands = append(b.commands, state.SetSizesCommand{Sizes: b.sizes, At: m.Wall()}.Encode())
	}
	return m.commit(ctx, b.commands)
}

// commit proposes commands and returns the first unexpected rejection.
func (m *Meter) commit(ctx context.Context, commands [][]byte) error {
	if len(commands) == 0 {
		return nil
	}
	results, err := m.Log.ProposeAll(ctx, commands)
	for _, value := range results {
		if result, ok := value.(*state.Result); ok && result.Err != nil && !errors.Is(result.Err, api.ErrConflict) && api.CodeOf(result.Err) != api.CodeOverQuota {
			return result.Err
		}
	}
	return err
}

// namespace returns a namespace, or the owner of a trash, as it will be once the batch is applied.
func (m *Meter) namespace(b *batch, name string) api.Namespace {
	name = trash.Owner(name)
	namespace, known := b.usage[name]
	if !known {
		namespace, _ = m.State.Namespace(name)
		b.usage[name] = namespace
	}
	return namespace
}

// plan adds the changes for one pin to b.
func (m *Meter) plan(b *batch, o *observation) error {
	if !slices.ContainsFunc(o.claims, func(claim api.Claim) bool {
		_, known := o.SizeAt(claim.Options.Mode)
		return known || m.nextLimit(b, o, claim) != claim.Limit
	}) {
		return nil
	}
	set, err := claims.Load(m.State, o.Pin.Cid, o.Pin)
	if err != nil || set.Pin.Revision != o.Pin.Revision { // the pin has changed, so the statuses may be for another pin mode
		return err
	}
	var put []api.Claim
	complete, coded := true, false
	slices.SortStableFunc(o.claims, m.targetsLast)
	for _, polled := range o.claims {
		claim, exists := set.Find(polled.Namespace, polled.ID.Key)
		switch size, known := o.SizeAt(claim.Options.Mode); {
		case !exists || !claim.Pending:
		case !known:
			if limit := m.nextLimit(b, o, claim); limit != claim.Limit {
				claim.Limit, complete = limit, false
				put = append(put, claim)
			}
		case m.isTarget(claim) && m.paidByTrash(set, claim.Namespace, size) && !exceedsOwnMaxSize(set, claim, size):
			put = append(put, claims.Completed(claim, size))
		case m.isOversized(b, o, set, claim, size), exceedsOwnMaxSize(set, claim, size):
			// It stays pending and uncharged, as if its fetch had stopped (INV-ISOLATED).
		case m.isTarget(claim) && m.paidByAnother(slices.Concat(set.Claims, put), claim.Namespace):
			put = append(put, claims.Completed(claim, size)) // the other claim pays for the content
		case m.exceedsQuota(b, claim, size): // below this limit the holders drop the content
			if limit := claims.Limit(m.namespace(b, claim.Namespace), claim.Bytes); claim.Limit >= size && limit != claim.Limit {
				claim.Limit, complete = limit, false
				put = append(put, claim)
			}
		default:
			if code := m.defaultCode(m.namespace(b, claim.Namespace), set, claim, size); code != "" {
				claim.Form, coded = api.Form(code), true
			}
			put = append(put, m.charge(b, claim, size))
		}
	}
	if len(put) == 0 {
		return nil
	}
	o.changed = true
	m.queue(b, o, set, put, !complete || coded)
	return nil
}

// queue adds the changed claims of one pin to b. rewrites means that more than their sizes change.
func (m *Meter) queue(b *batch, o *observation, set claims.Set, put []api.Claim, rewrites bool) {
	cmd := set.Change(put, nil, m.Members, m.Wall())
	// A claim with a limit is charged together with a new revision of the pin, so that no concurrent write
	// derives the pin from that limit afterwards.
	limited := slices.ContainsFunc(o.claims, func(claim api.Claim) bool { return claim.Limit > 0 })
	inTrash := slices.ContainsFunc(cmd.Put, func(claim api.Claim) bool { return claim.Trashed != nil }) // SetSizesCommand skips these
	if rewrites || cmd.Sharding != nil || limited || inTrash || cmd.Pin.MaxSize != set.Pin.MaxSize {
		cmd.NoQuota = !m.quotaDecides(b, set, put)
		b.commands = append(b.commands, cmd.Encode())
		return
	}
	for _, claim := range put {
		b.sizes = append(b.sizes, state.ClaimSize{Namespace: claim.Namespace, ID: claim.ID, Mode: claim.Options.Mode, Bytes: claim.Bytes})
	}
}

// binds reports whether the quota may refuse a claim even after its content has been fetched.
func (m *Meter) binds(claim api.Claim) bool {
	return claim.AwaitsQuota() && m.State.Version() >= api.QuotasBindSince
}

// exceedsQuota reports whether a claim that no peer has reported as pinned is larger than its namespace has room for.
func (m *Meter) exceedsQuota(b *batch, claim api.Claim, size uint64) bool {
	allowed, limited := claims.Allowance(m.namespace(b, claim.Namespace), claim.Bytes)
	return m.binds(claim) && limited && size > max(allowed, claim.Bytes)
}

// quotaDecides reports whether the log may refuse to store put, as it must if an upload has just taken the room.
func (m *Meter) quotaDecides(b *batch, set claims.Set, put []api.Claim) bool {
	return !slices.ContainsFunc(put, func(claim api.Claim) bool {
		before, _ := set.Find(claim.Namespace, claim.ID.Key)
		return !m.binds(before) && m.namespace(b, claim.Namespace).Quota.MaxBytes > 0
	})
}

// targetsLast orders the claims that pay for a CID before those that they pay for.
func (m *Meter) targetsLast(a, b api.Claim) int {
	switch {
	case m.isTarget(a) == m.isTarget(b):
		return 0
	case m.isTarget(a):
		return 1
	}
	return -1
}

// defaultCode returns the erasure code of a namespace if a pending claim gets it with its first size, or "". The claims of
// other namespaces only decide whether the pin can be converted.
func (m *Meter) defaultCode(namespace api.Namespace, set claims.Set, claim api.Claim, size uint64) api.Erasure {
	if namespace.Erasure == "" || claim.Trashed != nil || set.FormOf(namespace.Name) != api.FormWhole {
		return ""
	}
	own := set.Of(namespace.Name)
	if options, _ := api.MergeClaims(own); !defaultcode.Gives(namespace, options, own, size, len(m.Members())) {
		return ""
	}
	return namespace.Erasure
}

func (m *Meter) isTarget(claim api.Claim) bool { return claims.IsTarget(claim, m.State.Version()) }

// paidByAnother reports whether one of the claims on a CID pays for a pending target of a namespace. If there are
// only targets, the first to be measured does.
func (m *Meter) paidByAnother(all []api.Claim, namespace string) bool {
	return slices.ContainsFunc(all, func(other api.Claim) bool {
		return other.Namespace == namespace && other.Options.Mode == api.ModeRecursive && (!other.Pending || !m.isTarget(other) && !m.binds(other))
	})
}

// paidByTrash reports whether a target of a size costs a namespace nothing, because its trash has that content.
func (m *Meter) paidByTrash(set claims.Set, namespace string, size uint64) bool {
	return m.State.Version() >= api.PromisesSince &&
		slices.ContainsFunc(set.Of(trash.Of(namespace)), func(entry api.Claim) bool { return entry.Bytes >= size })
}

// isOversized reports whether a claim got past its limits only because another namespace's claim let the
// fetch go on. The holders drop such content when that claim goes. Content that was fetched for the
// namespace alone, or may have been reported to it as pinned, is left to exceedsQuota.
func (m *Meter) isOversized(b *batch, o *observation, set claims.Set, claim api.Claim, size uint64) bool {
	if claim.Options.Mode == api.ModeDirect {
		return false
	}
	shared := slices.ContainsFunc(set.Claims, func(other api.Claim) bool { return other.Namespace != claim.Namespace })
	for _, short := range o.Holders() {
		if slices.Contains(short.CompletedFor, claim.Ref()) {
			return false
		}
		shared = shared || short.Shared
	}
	allowed, limited := claims.Allowance(m.namespace(b, claim.Namespace), claim.Bytes)
	own := uint64(claim.Options.MaxSize)
	return shared && (limited && claim.Limit > 0 && size > max(claim.Limit, allowed) || own > 0 && size > own)
}

// exceedsOwnMaxSize reports whether a claim got past its max-size only because another claim has a larger one.
func exceedsOwnMaxSize(set claims.Set, claim api.Claim, size uint64) bool {
	exceeded := func(claim api.Claim) bool { return claim.Options.MaxSize > 0 && size > uint64(claim.Options.MaxSize) }
	return exceeded(claim) && claim.Options.Mode == set.Pin.Mode && slices.ContainsFunc(set.Claims,
		func(other api.Claim) bool {
			return other.Options.Mode == set.Pin.Mode && (!other.Pending || !exceeded(other))
		})
}

// charge returns claim with its size, and adds that to its namespace's usage in b.
func (m *Meter) charge(b *batch, claim api.Claim, size uint64) api.Claim {
	if claim.Namespace == api.DefaultNamespace { // it is measured only for its erasure code
		return claims.Completed(claim, 0)
	}
	namespace := m.namespace(b, claim.Namespace)
	namespace.Usage.Bytes += size - min(size, claim.Bytes)
	b.usage[trash.Owner(claim.Namespace)] = namespace
	return claims.Completed(claim, size)
}

// nextLimit returns how many bytes an incomplete claim may fetch. Each change costs a log write and
// restarts the fetch, so the limit changes only if a quota was added or removed, if it is off by a
// factor of two, or if the change would resume a stopped fetch or stop a running one.
func (m *Meter) nextLimit(b *batch, o *observation, claim api.Claim) uint64 {
	want, have := claims.Limit(m.namespace(b, claim.Namespace), claim.Bytes), claim.Limit
	fetched, stopped, silent := uint64(0), false, o.partial || o.Unreachable > 0
	for _, short := range o.Holders() {
		if !claim.Options.Mode.Covers(o.Pin.Mode) {
			short.PinInfoShort = short.AtDepth(claim.Options.Mode)
		}
		fetched = max(fetched, short.Bytes)
		stopped = stopped || short.ErrorCode == api.CodeTooLarge && short.Bytes >= have
	}
	switch {
	case silent && want > 0 && (have == 0 || want < have):
		return have // a silent holder may have completed the claim within its limit
	case want == 0 || have == 0: // the quota was removed or introduced
		return want
	case want > have && (stopped || want/2 >= have):
		return want
	case want < have && !stopped && (want <= have/2 || fetched > want):
		return want
	}
	return have
}
