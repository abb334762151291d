package state_test

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// modelNamespaces are prefixes of each other, so that a key without a separator would mix them up.
var modelNamespaces = []string{api.DefaultNamespace, "a", "ab", "default-2"}

// leader draws commands of version 8. Most are valid for the model's state, and some are stale or wrong.
type leader struct {
	*rand.Rand
	now  time.Time
	sent []command
}

func pick[T any](l *leader, from ...T) T { return from[l.IntN(len(from))] }

func (l *leader) rarely() bool { return l.IntN(12) == 0 }

// entry draws an entry whose later commands build on the earlier ones.
func (l *leader) entry(log []entry, index uint64) entry {
	m, e := modelAt(log, index), entry{index: index}
	for range 1 + l.IntN(8) {
		c := l.command(m)
		m.apply(index, c)
		e.commands, l.sent = append(e.commands, c), append(l.sent, c)
	}
	return e
}

func (l *leader) command(m *model) command {
	if l.now = l.now.Add(pick(l, 0, 0, time.Second, 7*time.Hour, -time.Hour)); l.IntN(100) == 0 {
		l.now = l.now.AddDate(0, 0, pick(l, 150, 450))
	}
	name, c := pick(l, modelNamespaces...), api.NewCid(testCid(l.IntN(10)))
	by := api.Caller{Namespace: name, User: pick(l, "", "ann"), Token: pick(l, "", "t1"), From: pick(l, "", "192.0.2.1")}
	request, token := pick(l, "", fmt.Sprint("request ", l.IntN(300))), fmt.Sprint("t", l.IntN(5))
	switch kind := l.IntN(30); {
	case kind < 2 && len(l.sent) > 0:
		return pick(l, l.sent[max(0, len(l.sent)-12):]...)
	case kind < 5:
		return l.putNamespace(name, request)
	case kind == 5:
		return state.RemoveNamespaceCommand{Name: name, At: l.now, RequestID: request}
	case kind == 6:
		scopes := api.NewScopes(api.ScopeRead, pick(l, api.AllScopes()...))
		return state.PutAPITokenCommand{Token: api.StoredToken{Token: api.Token{ID: token, Namespace: name, Scopes: scopes}}, By: by, At: l.now, RequestID: request}
	case kind == 7:
		return state.RemoveAPITokenCommand{ID: token, Action: "revoke", By: by, At: l.now, RequestID: request}
	case kind == 8:
		return pick[command](l, state.AuditCommand{Action: "note", Cid: c.Cid, Detail: token, By: by, At: l.now, RequestID: request},
			state.TrimAuditCommand{Before: l.now.Add(-time.Duration(l.IntN(100)) * time.Hour)})
	case kind < 11:
		sizes := state.SetSizesCommand{At: l.now}
		for range 20 {
			sizes.Sizes = append(sizes.Sizes, state.ClaimSize{Namespace: pick(l, modelNamespaces...), Mode: pick(l, api.ModeRecursive, api.ModeDirect),
				ID: api.ClaimID{Cid: api.NewCid(testCid(l.IntN(10))), Key: l.key()}, Bytes: pick[uint64](l, 0, 300, 1<<52)})
		}
		return sizes
	case kind < 15:
		pin := m.pins[c] // a move, or a plain pin with new options
		if !pin.Claimed || l.rarely() {
			pin = l.place(m, c, []modelClaim{{Claim: l.claim(api.DefaultNamespace, c)}})
		}
		pin.Allocations, by.Namespace = l.holders(m), ""
		return state.PinCommand{Pin: pin, Expect: m.pins[c].Revision, Action: pick(l, "", "pin"), By: by, At: l.now, RequestID: request}
	case kind == 15:
		return state.UnpinCommand{Cid: c.Cid, Expect: m.pins[c].Revision, Action: "unpin", At: l.now, RequestID: request}
	}
	out := l.claimCommand(m, name, c)
	out.By, out.RequestID = by, request
	return out
}

func (l *leader) key() string { return pick(l, "", "", "k", "k2") }

func (l *leader) putNamespace(name, request string) state.PutNamespaceCommand {
	limit := func(n uint64) *uint64 { return pick(l, nil, new(uint64(0)), &n) }
	out := state.PutNamespaceCommand{Name: name, Mode: pick(l, state.PutCreate, state.PutUpdate, state.PutImport), At: l.now, RequestID: request,
		Change: api.NamespaceChange{MaxBytes: limit(1000), MaxPins: limit(4), MaxPending: limit(2)}}
	if out.Mode == state.PutImport {
		out.Days = []api.DailyUsage{{Day: l.now.AddDate(0, 0, -l.IntN(3)).Format(time.DateOnly), ByteHours: uint64(l.IntN(5000))}}
	}
	return out
}

func (l *leader) claim(namespace string, c api.Cid) api.Claim {
	claim := api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: c, Key: l.key()}, Creator: pick(l, "", "user:ann"),
		Created: epoch.Add(time.Duration(l.IntN(12)-4) * 250 * time.Millisecond), Inherited: api.Inherited{Replication: l.rarely()},
		Pending: l.IntN(2) == 0, Bytes: pick[uint64](l, 0, 300, 700), Limit: pick[uint64](l, 0, 900),
		Options: api.PinOptions{Name: pick(l, pick(l, modelNames...), "a"), Mode: pick(l, api.ModeRecursive, api.ModeRecursive, api.ModeDirect),
			ReplicationFactorMin: 1 + l.IntN(2), ReplicationFactorMax: 2 + l.IntN(2),
			ExpireAt: pick(l, time.Time{}, epoch.Add(2*time.Second), epoch.Add(time.Minute)),
			Metadata: pick(l, nil, map[string]string{pick(l, modelTexts[1:4]...): pick(l, modelTexts[:3]...)})}}
	if l.rarely() {
		claim.Options.ReplicationFactorMin, claim.Options.ReplicationFactorMax = api.Everywhere, api.Everywhere
	}
	if l.rarely() {
		claim.ReplacedBy = api.ClaimID{Cid: api.NewCid(testCid(l.IntN(10))), Key: l.key()}
	}
	return claim
}

func (l *leader) holders(m *model) []peer.ID {
	members := slices.Sorted(maps.Keys(m.members))
	if len(members) == 0 {
		return []peer.ID{testPeer(0)}
	}
	return slices.Compact([]peer.ID{pick(l, members...), pick(l, members...)})
}

// place derives a pin from claims.
func (l *leader) place(m *model, c api.Cid, claims []modelClaim) api.Pin {
	pin := api.Pin{Cid: c, Type: pick(l, api.TypeData, api.TypeData, api.TypeShard), Allocations: l.holders(m)}
	pin = viewOf(pin, claimsIn(claims, api.AllNamespaces))
	pin.Namespace = ""
	return pin
}

func (l *leader) claimCommand(m *model, namespace string, c api.Cid) state.ClaimCommand {
	out := state.ClaimCommand{Cid: c.Cid, Expect: m.pins[c].Revision, Action: pick(l, "", "pin", "pin"), At: l.now, NoQuota: l.rarely()}
	before := m.claimsOn(c)
	switch kind := l.IntN(10); {
	case kind < 3:
		for _, claim := range claimsIn(before, pick(l, namespace, namespace, api.AllNamespaces)) {
			out.Delete = append(out.Delete, state.ClaimRef{Namespace: claim.Namespace, Key: claim.ID.Key})
		}
	case kind == 3:
		out.Delete = []state.ClaimRef{{Namespace: namespace, Key: l.key()}}
	case kind == 4 && len(before) > 0: // rewrite a claim, perhaps from before its size was set
		claim := pick(l, before...).Claim
		claim.Pending = claim.Pending || l.IntN(2) == 0
		out.Put = []api.Claim{claim}
	default:
		out.Put = []api.Claim{l.claim(namespace, c)}
		if len(before) > 0 && findClaim(before[:1], namespace, out.Put[0].ID.Key) < 0 && l.IntN(3) == 0 {
			out.Put = slices.Insert(out.Put, 0, before[0].Claim)
		}
	}
	after := changeClaims(before, out)
	if l.rarely() { // derive the pin from the wrong claims
		after = pick(l, nil, before, after[:min(1, len(after))])
	}
	if len(after) > 0 {
		out.Pin = new(l.place(m, c, after))
	}
	return out
}

func all[T any](t testingT, items iter.Seq2[T, error]) (out []T) {
	t.Helper()
	for item, err := range items {
		if err != nil {
			t.Fatalf("list: %v", err)
		}
		out = append(out, item)
	}
	return out
}

// same compares the text of two results.
func same[T any](t testingT, what string, got, want T) {
	t.Helper()
	if reflect.DeepEqual(got, want) { // much faster
		return
	}
	if got, want := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); got != want {
		t.Fatalf("%s:\n got %s\nwant %s", what, got, want)
	}
}

// must returns the result of a read that cannot fail in a test.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func byClaimID(a, b api.Claim) int {
	return cmp.Or(strings.Compare(a.ID.Cid.KeyString(), b.ID.Cid.KeyString()), strings.Compare(a.ID.Key, b.ID.Key))
}

// compareTenancy checks everything that version 8 lets a caller read. order holds the placement records.
func compareTenancy(t testingT, p *state.Pinset, m *model, order []api.Pin) {
	t.Helper()
	var namespaces []api.Namespace
	now := epoch.AddDate(0, 0, 1)
	for _, name := range slices.Sorted(slices.Values(modelNamespaces)) {
		want, exists := m.namespace(name)
		got, found := p.Namespace(name)
		if same(t, "namespace (INV-USAGE)", fmt.Sprint(got, found), fmt.Sprint(want, exists)); exists {
			namespaces = append(namespaces, want)
			same(t, "feed of "+name, sortedChanges(must(p.NamespaceChanges(name, 0, 1<<30))), sortedChanges(m.feeds[name]))
		}
		compareViews(t, p, m, name, order)
		if stored := m.namespaces[name]; stored != nil {
			now = stored.charged.Add(30 * time.Hour)
			same(t, "usage of "+name, must(p.DailyUsage(name, time.Time{}, now)), m.dailyUsage(name, now))
		}
	}
	same(t, "namespaces", p.Namespaces(), namespaces)
	tokens := slices.SortedFunc(maps.Values(m.apiTokens), func(a, b api.StoredToken) int { return strings.Compare(a.ID, b.ID) })
	same(t, "tokens", all(t, p.APITokens("")), tokens)
	same(t, "tokens of a", all(t, p.APITokens("a")), keep(tokens, func(token api.StoredToken) bool { return token.Namespace == "a" }))
	compareClaimIndexes(t, p, m, order)
	compareAudit(t, p, m)
	var dumped, want []string
	for _, pin := range order {
		want = append(want, fmt.Sprint(pinText(pin), claimsIn(m.claims[pin.Cid], api.AllNamespaces)))
	}
	err := p.DumpAll(noContext(), now, state.Dumper{Pin: func(pin api.Pin, claims []api.Claim) error {
		dumped = append(dumped, fmt.Sprint(pinText(pin), claims))
		return nil
	}})
	same(t, "dump", must(dumped, err), want)
}

// sortedChanges sorts the changes of each log entry, whose order is not specified.
func sortedChanges(changes []api.Change) []api.Change {
	return slices.SortedFunc(slices.Values(changes), func(a, b api.Change) int {
		return cmp.Or(cmp.Compare(a.Index, b.Index), strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()))
	})
}

func keep[T any](items []T, match func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !match(item) })
}

func (m *model) dailyUsage(name string, now time.Time) (out []api.DailyUsage) {
	days, started := m.usageAt(name, now), false
	for day := now.AddDate(0, 0, -399); !day.After(now); day = day.AddDate(0, 0, 1) {
		date := day.Format(time.DateOnly)
		used := cmp.Or(days[date], new(big.Int))
		if started = started || used.Sign() > 0 || date >= m.namespaces[name].Created.Format(time.DateOnly); started {
			out = append(out, api.DailyUsage{Day: date, ByteHours: new(big.Int).Div(used, big.NewInt(3600)).Uint64()})
		}
	}
	return out
}

// viewNamed is viewOf for a listing by name or metadata, which shows the newest match that has a name and is not replaced.
func viewNamed(pin api.Pin, own []api.Claim, filter api.PinFilter) api.Pin {
	view, labels := viewOf(pin, own), api.PinFilter{Name: filter.Name, NamePrefix: filter.NamePrefix, Meta: filter.Meta}
	named := keep(own, func(claim api.Claim) bool {
		return claim.Options.Name != "" && labels.Selects(api.Pin{PinOptions: claim.Options}) && !claim.ReplacedBy.Defined()
	})
	if !labels.Selects(view) && len(named) > 0 {
		last := named[len(named)-1]
		view.Name, view.Metadata, view.Timestamp = last.Options.Name, last.Options.Metadata, last.Created
	}
	return view
}

// compareViews checks one namespace's views and claims, with a sample of the filters.
func compareViews(t testingT, p *state.Pinset, m *model, name string, order []api.Pin) {
	t.Helper()
	for n := range 10 {
		pin, own := m.pins[api.NewCid(testCid(n))], claimsIn(m.claimsOn(api.NewCid(testCid(n))), name)
		same(t, "claims of "+name, must(p.ClaimsOf(name, testCid(n))), own)
		view, found, err := p.View(name, testCid(n))
		if err != nil || found != (len(own) > 0) || found && pinText(view) != pinText(viewOf(pin, own)) {
			t.Fatalf("view of %s: %+v, %v, %v; claims %+v", name, view, found, err, own)
		}
	}
	filters := append(modelFilters(), api.PinFilter{Peer: testPeer(0)}, api.PinFilter{Peer: testPeer(1)}, api.PinFilter{Peer: testPeer(9)},
		api.PinFilter{Types: []api.PinType{api.TypeShard}})
	for i, filter := range append([]api.PinFilter{{}}, filters...) {
		if _, exists := m.namespace(name); i > 0 && (!exists || i%11 != int(p.Applied())%11) {
			continue
		}
		placement := api.PinFilter{Peer: filter.Peer, Types: filter.Types}
		filter.Namespace = name
		conditions := filter
		conditions.Peer = ""
		var views []api.Pin
		var claims []api.Claim
		for _, pin := range keep(order, placement.Selects) {
			own := claimsIn(m.claimsOn(pin.Cid), name)
			if len(own) > 0 && conditions.Selects(viewNamed(pin, own, filter)) {
				views = append(views, viewNamed(pin, own, filter))
			}
			claims = append(claims, keep(own, func(claim api.Claim) bool { return conditions.Selects(viewOf(pin, []api.Claim{claim})) })...)
		}
		compareViewListing(t, p, filter, views)
		slices.SortFunc(claims, func(a, b api.Claim) int { return cmp.Or(b.Created.Compare(a.Created), byClaimID(b, a)) })
		same(t, fmt.Sprintf("claims %+v", filter), all(t, p.NewestClaims(noContext(), filter)), claims)
		filter.Limit = 2
		same(t, fmt.Sprintf("claims %+v", filter), all(t, p.NewestClaims(noContext(), filter)), claims[:min(2, len(claims))])
		same(t, fmt.Sprintf("count of claims %+v", filter), must(p.CountClaims(noContext(), filter)), uint64(len(claims)))
	}
}

func compareViewListing(t testingT, p *state.Pinset, filter api.PinFilter, want []api.Pin) {
	t.Helper()
	what := fmt.Sprintf("views %+v", filter)
	same(t, what, all(t, p.Pins(filter)), want)
	same(t, "count of "+what, must(p.Count(noContext(), filter)), uint64(len(want)))
	newest := all(t, p.Newest(noContext(), filter))
	if !slices.IsSortedFunc(newest, func(a, b api.Pin) int { return cmp.Compare(b.Timestamp.Unix(), a.Timestamp.Unix()) }) {
		t.Fatalf("newest %s are out of order: %+v", what, newest)
	}
	slices.SortFunc(newest, func(a, b api.Pin) int { return strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()) })
	same(t, "newest "+what, newest, want)
	var paged []api.Pin
	filter.Limit = 2
	for page := all(t, p.Pins(filter)); len(page) > 0; page = all(t, p.Pins(filter)) {
		paged, filter.After = append(paged, page...), page[len(page)-1].Cid
	}
	same(t, "pages of "+what, paged, want)
}

// compareClaimIndexes checks the listings that the leader's loops use, and INV-CLAIM.
func compareClaimIndexes(t testingT, p *state.Pinset, m *model, order []api.Pin) {
	t.Helper()
	var records []api.Claim
	for _, pin := range order {
		claims := claimsIn(m.claims[pin.Cid], api.AllNamespaces)
		if same(t, "claims on a CID", must(p.ClaimsOn(pin.Cid.Cid)), claims); !satisfies(pin, m.claims[pin.Cid]) {
			t.Fatalf("INV-CLAIM: %+v does not satisfy %+v", pin, claims)
		}
		records = append(records, claims...)
	}
	same(t, "HasClaims", p.HasClaims(), len(records) > 0)
	slices.SortFunc(records, func(a, b api.Claim) int { return cmp.Or(strings.Compare(a.Namespace, b.Namespace), byClaimID(a, b)) })
	same(t, "replaced", all(t, p.ReplacedClaims()), keep(records, func(c api.Claim) bool { return c.ReplacedBy.Defined() }))
	for _, name := range modelNamespaces {
		after, pending := api.ClaimID{}, keep(records, func(c api.Claim) bool { return c.Pending && c.Namespace == name })
		for i, claim := range pending {
			same(t, "pending", all(t, p.PendingClaims(name, after)), pending[i:])
			after = claim.ID
		}
		same(t, "pending", all(t, p.PendingClaims(name, after)), nil)
	}
	slices.SortStableFunc(records, func(a, b api.Claim) int { return a.Options.ExpireAt.Compare(b.Options.ExpireAt) })
	for _, now := range []time.Time{epoch.Add(time.Second), epoch.Add(2 * time.Second), epoch.Add(time.Hour)} {
		same(t, "expired", all(t, p.ExpiredClaims(now)), keep(records, func(c api.Claim) bool { return api.Pin{PinOptions: c.Options}.Expired(now) }))
	}
}

func compareAudit(t testingT, p *state.Pinset, m *model) {
	t.Helper()
	queries := []api.AuditQuery{{}, {Namespace: "a"}, {Token: "t1"}, {Cid: api.NewCid(testCid(3))}, {Limit: 3}}
	for i := 0; i < len(m.audit); i += 1 + len(m.audit)/4 {
		queries = append(queries, api.AuditQuery{Since: m.audit[i].Time}, api.AuditQuery{After: m.audit[i].Index, Limit: 1})
	}
	for _, q := range queries {
		var want []api.AuditRecord
		for _, r := range m.audit {
			full := q.Limit > 0 && len(want) >= q.Limit && want[len(want)-1].Index != r.Index
			if !full && r.Index > q.After && !r.Time.Before(q.Since) && cmp.Or(q.Namespace, r.Namespace) == r.Namespace &&
				cmp.Or(q.Token, r.Token) == r.Token && cmp.Or(q.Cid, r.Cid) == r.Cid {
				want = append(want, r)
			}
		}
		same(t, fmt.Sprintf("audit %+v", q), all(t, p.Audit(noContext(), q)), want)
	}
}

// TestModelOfClaims runs long histories of version 8 commands from fixed seeds, and checks INV-CLAIM and
// INV-USAGE along the way. TestModel adds crashes and restores.
func TestModelOfClaims(t *testing.T) {
	outcomes := map[string]int{}
	seeds, every := uint64(2), uint64(6)
	if slow.Enabled() && !raced {
		seeds, every = 10, 1
	}
	for seed := range seeds {
		p, m, l := open(t, vfs.NewMem(), "pinset"), newModel(), &leader{Rand: rand.New(rand.NewPCG(seed, 8)), now: epoch}
		log := []entry{foundingEntry()}
		applyEntry(t, p, m, log[0])
		for index := uint64(2); index < 60; index++ {
			log = append(log, l.entry(log, index))
			for i, result := range applyEntry(t, p, m, log[len(log)-1]) {
				outcomes[fmt.Sprintf("%T %s %v", log[len(log)-1].commands[i], code(result.Err), result.Repeat)]++
			}
			if index%every == 0 {
				compare(t, p, m)
			}
		}
	}
	for _, want := range []string{"ClaimCommand  false", "ClaimCommand  true", "ClaimCommand over_quota false", "ClaimCommand invalid false",
		"ClaimCommand not_found false", "ClaimCommand conflict false", "PinCommand invalid false", "UnpinCommand conflict false",
		"RemoveNamespaceCommand  false", "RemoveNamespaceCommand conflict false", "RemoveAPITokenCommand  false"} {
		if outcomes["state."+want] == 0 {
			t.Errorf("no command had the outcome %q: %v", want, outcomes)
		}
	}
}

// foundingEntry creates a cluster of two members with the newest command version.
func foundingEntry() entry {
	founder, second := testMember(0), testMember(1)
	founder.CommandVersion, second.CommandVersion = state.CommandVersion, state.CommandVersion
	return entry{index: 1, commands: []command{
		state.InitClusterCommand{ClusterID: "cluster", Member: founder}, state.RaiseVersionCommand{Version: state.CommandVersion},
		state.CreateTokenCommand{ExpiresAt: epoch.Add(time.Hour)}, state.JoinCommand{At: epoch, Member: second}}}
}
