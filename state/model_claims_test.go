package state_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// tenancy is the part of the model that command version 8 adds. It has no counters: it recounts.
type tenancy struct {
	claims     map[api.Cid][]modelClaim // oldest first
	namespaces map[string]*modelNamespace
	apiTokens  map[string]api.StoredToken
	feeds      map[string][]api.Change
	audit      []api.AuditRecord
	auditTimes map[uint64]time.Time // by log index: the latest time in the audit log so far
	auditTime  time.Time
}

type modelClaim struct {
	api.Claim
	measured bool
}

type modelNamespace struct {
	api.Namespace
	charged time.Time           // usage is counted up to this time
	days    map[string]*big.Int // byte-seconds by date
}

func newTenancy() tenancy {
	return tenancy{claims: map[api.Cid][]modelClaim{}, namespaces: map[string]*modelNamespace{}, apiTokens: map[string]api.StoredToken{},
		feeds: map[string][]api.Change{}, auditTimes: map[uint64]time.Time{}}
}

func (m *model) runTenancy(index uint64, c command) answer {
	switch c := c.(type) {
	case state.ClaimCommand:
		return m.claimOnce(index, c)
	case state.SetSizesCommand:
		m.setSizes(c)
	case state.PutNamespaceCommand:
		out := m.once(index, scoped(c.RequestID, c.By), "put namespace "+c.Name, func() answer { return m.putNamespace(index, c) })
		if out.Err == nil {
			out.Namespace, _ = m.namespace(c.Name)
			out.Namespace.Name = c.Name
		}
		return out
	case state.RemoveNamespaceCommand:
		return m.once(index, scoped(c.RequestID, c.By), "remove namespace "+c.Name, func() answer { return m.removeNamespace(index, c) })
	case state.PutAPITokenCommand:
		return m.once(index, scoped(c.RequestID, c.By), "put token "+c.Token.ID, func() answer { return m.putAPIToken(index, c) })
	case state.RemoveAPITokenCommand:
		return m.once(index, scoped(c.RequestID, c.By), "remove token "+c.ID, func() answer {
			token, ok := m.apiTokens[c.ID]
			if !ok {
				return fails(api.CodeNotFound)
			}
			delete(m.apiTokens, c.ID)
			m.record(index, c.At, c.By, c.Action, token.Namespace, api.Cid{}, c.ID)
			return answer{}
		})
	case state.AuditCommand:
		return m.once(index, scoped(c.RequestID, c.By), "audit", func() answer {
			m.record(index, c.At, c.By, c.Action, cmp.Or(c.Namespace, c.By.In()), api.NewCid(c.Cid), c.Detail)
			return answer{}
		})
	case state.TrimAuditCommand:
		m.audit = slices.DeleteFunc(m.audit, func(r api.AuditRecord) bool { return r.Index < index && m.auditTimes[r.Index].Before(c.Before) })
	}
	return answer{}
}

// scoped returns the model's key for a request ID.
func scoped(id string, by api.Caller) string {
	if id == "" {
		return ""
	}
	return by.In() + "/" + id
}

// once is like request for commands whose failures are not recorded.
func (m *model) once(index uint64, id, asked string, do func() answer) answer {
	if _, known := m.requests[id]; known {
		return m.request(index, id, asked, do)
	}
	out := do()
	if out.Err == nil && id != "" {
		m.requests[id], m.asked[id] = answer{Index: index}, asked
	}
	return out
}

func (m *model) record(index uint64, at time.Time, by api.Caller, action, namespace string, c api.Cid, detail string) {
	if action == "" {
		return
	}
	if at = truncateToSecond(at); at.After(m.auditTime) {
		m.auditTime = at
	}
	m.auditTimes[index] = m.auditTime
	m.audit = append(m.audit, api.AuditRecord{Index: index, Time: at, Action: action, Namespace: namespace, Cid: c, Detail: detail,
		User: by.User, Token: by.Token, From: by.From})
}

func (m *model) changedFor(namespace string, index uint64, c api.Cid) {
	if change := (api.Change{Index: index, Cid: c}); !slices.Contains(m.feeds[namespace], change) {
		m.feeds[namespace] = append(m.feeds[namespace], change)
	}
}

// claimsOn returns a copy of the claims on a CID, with a plain pin as a claim.
func (m *model) claimsOn(c api.Cid) []modelClaim {
	if pin, ok := m.pins[c]; ok && !pin.Claimed {
		return []modelClaim{{Claim: state.PlainClaim(pin)}}
	}
	return slices.Clone(m.claims[c])
}

func claimsIn(claims []modelClaim, namespace string) (out []api.Claim) {
	for _, claim := range claims {
		if namespace == api.AllNamespaces || claim.Namespace == namespace {
			out = append(out, claim.Claim)
		}
	}
	return out
}

func findClaim(claims []modelClaim, namespace, key string) int {
	return slices.IndexFunc(claims, func(c modelClaim) bool { return c.Namespace == namespace && c.ID.Key == key })
}

// changeClaims returns the claims that remain after a command.
func changeClaims(before []modelClaim, c state.ClaimCommand) []modelClaim {
	after := slices.DeleteFunc(slices.Clone(before), func(claim modelClaim) bool {
		return slices.Contains(c.Delete, state.ClaimRef{Namespace: claim.Namespace, Key: claim.ID.Key})
	})
	for _, put := range c.Put {
		next := modelClaim{Claim: put}
		if i := findClaim(after, put.Namespace, put.ID.Key); i >= 0 {
			if old := after[i]; old.measured && old.Options.Mode == put.Options.Mode && (put.Pending || put.Bytes == old.Bytes) {
				next.Pending, next.Bytes, next.measured = false, old.Bytes, true
			}
			after = slices.Delete(after, i, i+1)
		}
		after = append(after, next)
	}
	slices.SortFunc(after, func(a, b modelClaim) int {
		return cmp.Or(a.Created.Compare(b.Created), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.ID.Key, b.ID.Key))
	})
	return after
}

// satisfies is INV-CLAIM: merging a claim into the pin changes nothing that keeps the content.
func satisfies(pin api.Pin, claims []modelClaim) bool {
	return !slices.ContainsFunc(claims, func(claim modelClaim) bool {
		merged, _ := api.MergeClaims([]api.Claim{claim.Claim, state.PlainClaim(pin)})
		replicas := pin.IsEverywhere() || merged.ReplicationFactorMin == pin.ReplicationFactorMin && merged.ReplicationFactorMax == pin.ReplicationFactorMax
		return !replicas && !claim.Inherited.Replication || merged.Mode != pin.Mode || !merged.ExpireAt.Equal(pin.ExpireAt)
	})
}

func viewOf(pin api.Pin, own []api.Claim) api.Pin {
	pin.PinOptions, pin.Inherited = api.MergeClaims(own)
	pin.MaxDepth, pin.Timestamp, pin.Namespace = pin.Mode.MaxDepth(), own[len(own)-1].Created, own[0].Namespace
	if pin.Namespace == api.DefaultNamespace {
		pin.Namespace = ""
	}
	return pin
}

func (m *model) claimOnce(index uint64, c state.ClaimCommand) answer {
	kind, exists := "pin ", false
	if len(c.Put) == 0 || c.Put[len(c.Put)-1].ReplacedBy.Defined() {
		kind = "unpin "
	}
	for _, ref := range c.Delete {
		exists = exists || findClaim(m.claimsOn(api.NewCid(c.Cid)), ref.Namespace, ref.Key) >= 0
	}
	if len(c.Put) == 0 && !exists {
		return m.request(index, scoped(c.RequestID, c.By), fmt.Sprint(kind, c.Cid), func() answer { return fails(api.CodeNotFound) })
	}
	id := scoped(c.RequestID, c.By)
	if _, known := m.requests[id]; known {
		return m.request(index, id, fmt.Sprint(kind, c.Cid), nil)
	}
	out := m.claim(index, c)
	if out.Index = index; out.Err == nil && id != "" {
		m.requests[id], m.asked[id] = out, fmt.Sprint(kind, c.Cid)
	}
	return out
}

func (m *model) claim(index uint64, c state.ClaimCommand) answer {
	root := api.NewCid(c.Cid)
	before := m.claimsOn(root)
	after, pin := changeClaims(before, c), m.pins[root]
	if code := m.checkClaim(c, before, after); code != "" {
		return fails(code)
	}
	var subject api.Claim
	if len(c.Put) == 0 {
		subject = before[findClaim(before, c.Delete[0].Namespace, c.Delete[0].Key)].Claim
	} else {
		last := c.Put[len(c.Put)-1]
		subject = after[findClaim(after, last.Namespace, last.ID.Key)].Claim
	}
	for _, ref := range c.Delete {
		m.charge(ref.Namespace, c.At)
		m.changedFor(ref.Namespace, index, root)
		m.record(index, c.At, c.By, c.Action, ref.Namespace, root, ref.Key)
	}
	for n, put := range c.Put {
		i := findClaim(before, put.Namespace, put.ID.Key)
		differs := i < 0 || fmt.Sprint(before[i]) != fmt.Sprint(after[findClaim(after, put.Namespace, put.ID.Key)])
		if differs {
			m.charge(put.Namespace, c.At)
		}
		if differs || n == len(c.Put)-1 {
			if m.changedFor(put.Namespace, index, root); put.Namespace == subject.Namespace {
				m.record(index, c.At, c.By, c.Action, put.Namespace, root, put.ID.Key)
			}
		}
	}
	if m.claims[root] = after; c.Pin == nil {
		delete(m.pins, root)
		m.changed(index, root)
	} else {
		pin = m.store(index, state.PinCommand{Pin: *c.Pin, At: c.At})
	}
	own := claimsIn(after, subject.Namespace)
	if len(own) == 0 {
		own = claimsIn(before, subject.Namespace)
	}
	return answer{Pin: pin, Claim: &subject, View: viewOf(pin, own)}
}

func (m *model) checkClaim(c state.ClaimCommand, before, after []modelClaim) api.Code {
	if m.pins[api.NewCid(c.Cid)].Revision != c.Expect {
		return api.CodeConflict
	}
	for _, ref := range c.Delete {
		if findClaim(before, ref.Namespace, ref.Key) < 0 {
			return api.CodeNotFound
		}
	}
	for _, put := range c.Put {
		if _, ok := m.namespace(put.Namespace); !ok {
			return api.CodeNotFound
		}
	}
	if (c.Pin == nil) != (len(after) == 0) {
		return api.CodeInvalid
	}
	if c.Pin != nil {
		if code := m.checkPin(*c.Pin, after); code != "" {
			return code
		}
	}
	for _, put := range c.Put {
		if !c.NoQuota && m.overQuota(put.Namespace, before, after) {
			return api.CodeOverQuota
		}
	}
	return ""
}

func (m *model) overQuota(name string, before, after []modelClaim) bool {
	namespace, _ := m.namespace(name)
	now, quota := namespace.Usage, namespace.Quota
	removed, added := recount(claimsIn(before, name)), recount(claimsIn(after, name))
	exceeds := func(now, removed, added, limit uint64) bool {
		return limit > 0 && added > removed && now-removed+added > limit
	}
	fetches := slices.ContainsFunc(claimsIn(after, name), func(claim api.Claim) bool {
		i := findClaim(before, name, claim.ID.Key)
		return claim.Pending && (i < 0 || !before[i].Pending)
	})
	return exceeds(now.Pins, removed.Pins, added.Pins, quota.MaxPins) || exceeds(now.Pending, removed.Pending, added.Pending, quota.MaxPending) ||
		exceeds(now.Bytes, removed.Bytes, added.Bytes, quota.MaxBytes) ||
		fetches && quota.MaxBytes > 0 && min(now.Bytes, now.Bytes-removed.Bytes+added.Bytes) >= quota.MaxBytes
}

// recount is INV-USAGE: the counters of a namespace are these sums.
func recount(claims []api.Claim) (usage api.NamespaceUsage) {
	for _, claim := range claims {
		usage.Pins++
		usage.Bytes += claim.Bytes
		if claim.Pending {
			usage.Pending++
		}
	}
	return usage
}

// allClaims returns the claims of a namespace, or of all, with plain pins as claims.
func (m *model) allClaims(namespace string) (out []api.Claim) {
	for c := range m.pins {
		out = append(out, claimsIn(m.claimsOn(c), namespace)...)
	}
	return out
}

func (m *model) namespace(name string) (api.Namespace, bool) {
	stored := m.namespaces[name]
	if stored == nil {
		if name == api.DefaultNamespace {
			return api.Namespace{Name: name, UnpinGuard: true}, true
		}
		return api.Namespace{}, false
	}
	out := stored.Namespace
	out.Usage = recount(m.allClaims(name))
	return out, true
}

// usageAt returns the byte-seconds of a namespace by date, if its size does not change until at.
func (m *model) usageAt(name string, at time.Time) map[string]*big.Int {
	stored, size := m.namespaces[name], new(big.Int).SetUint64(recount(m.allClaims(name)).Bytes)
	days := maps.Clone(stored.days)
	for from := stored.charged; from.Before(at); {
		to := from.Truncate(24 * time.Hour).Add(24 * time.Hour)
		if to.After(at) {
			to = at
		}
		date, used := from.Format(time.DateOnly), big.NewInt(int64(to.Sub(from)/time.Second))
		days[date], from = used.Add(used.Mul(used, size), cmp.Or(days[date], new(big.Int))), to
	}
	return days
}

func (m *model) charge(name string, at time.Time) {
	if stored, at := m.namespaces[name], truncateToSecond(at); stored != nil && at.After(stored.charged) {
		stored.days, stored.charged = m.usageAt(name, at), at
	}
}

func (m *model) setSizes(c state.SetSizesCommand) {
	for _, size := range c.Sizes {
		claims := m.claims[size.ID.Cid]
		if i := findClaim(claims, size.Namespace, size.ID.Key); i >= 0 && claims[i].Pending && claims[i].Options.Mode == size.Mode {
			m.charge(size.Namespace, c.At)
			claims[i].Pending, claims[i].Bytes, claims[i].measured = false, size.Bytes, true
		}
	}
}

func (m *model) putNamespace(index uint64, c state.PutNamespaceCommand) answer {
	stored := m.namespaces[c.Name]
	switch {
	case c.Name == api.DefaultNamespace:
		return fails(api.CodeInvalid)
	case stored != nil && c.Mode == state.PutCreate:
		return fails(api.CodeConflict)
	case stored == nil && c.Mode == state.PutUpdate:
		return fails(api.CodeNotFound)
	case stored == nil:
		stored = &modelNamespace{Namespace: api.Namespace{Name: c.Name, Created: c.At}, charged: c.At, days: map[string]*big.Int{}}
		m.namespaces[c.Name] = stored
	}
	var detail []string
	set := func(name string, field, value *uint64) {
		if value != nil {
			*field, detail = *value, append(detail, fmt.Sprint(name, "=", *value))
		}
	}
	set("max_bytes", &stored.Quota.MaxBytes, c.Change.MaxBytes)
	set("max_pins", &stored.Quota.MaxPins, c.Change.MaxPins)
	set("max_pending", &stored.Quota.MaxPending, c.Change.MaxPending)
	for _, day := range c.Days {
		m.charge(c.Name, c.At)
		if used := new(big.Int).SetUint64(day.ByteHours * 3600); used.Cmp(cmp.Or(stored.days[day.Day], new(big.Int))) > 0 {
			stored.days[day.Day] = used
		}
	}
	action := map[state.PutMode]string{state.PutCreate: "create", state.PutUpdate: "update", state.PutImport: "import"}[c.Mode]
	m.record(index, c.At, c.By, "namespace_"+action, c.Name, api.Cid{}, strings.Join(detail, " "))
	return answer{}
}

func (m *model) removeNamespace(index uint64, c state.RemoveNamespaceCommand) answer {
	switch {
	case c.Name == api.DefaultNamespace:
		return fails(api.CodeInvalid)
	case m.namespaces[c.Name] == nil:
		return fails(api.CodeNotFound)
	case len(m.allClaims(c.Name)) > 0:
		return fails(api.CodeConflict)
	}
	delete(m.namespaces, c.Name)
	delete(m.feeds, c.Name)
	maps.DeleteFunc(m.apiTokens, func(_ string, token api.StoredToken) bool { return token.Namespace == c.Name })
	m.record(index, c.At, c.By, "namespace_remove", c.Name, api.Cid{}, "")
	return answer{}
}

func (m *model) putAPIToken(index uint64, c state.PutAPITokenCommand) answer {
	old, taken := m.apiTokens[c.Token.ID]
	_, exists := m.namespace(c.Token.Namespace)
	switch {
	case !exists:
		return fails(api.CodeNotFound)
	case c.Token.Scopes.ClusterWide() && c.Token.Namespace != api.DefaultNamespace:
		return fails(api.CodeInvalid)
	case taken && old == c.Token:
		return answer{Repeat: true}
	case taken:
		return fails(api.CodeConflict)
	}
	m.apiTokens[c.Token.ID] = c.Token
	m.record(index, c.At, c.By, "token_create", c.Token.Namespace, api.Cid{}, c.Token.ID)
	return answer{}
}
