package state_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

func toLayout(id string) *state.ShardingChange {
	return &state.ShardingChange{To: &api.Sharding{State: api.ShardsStored, Layout: id, ShardSize: 1 << 20, Shards: 2, Blocks: 3, Bytes: 4, Problem: "full"}}
}

func putSharded(n int, expect uint64, change *state.ShardingChange) state.PinCommand {
	pin := testPin(n, testPeer(1))
	pin.Timestamp = epoch
	return state.PinCommand{Pin: pin, Expect: expect, At: epoch, Sharding: change}
}

func putShard(n int, id string) state.PinCommand {
	c := putSharded(n, 0, nil)
	c.Pin.ShardOf = id
	return c
}

func goldenShardCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 16
	claim := putClaim(testClaim("a", 3, ""), 0)
	claim.Sharding = &state.ShardingChange{To: toLayout("A").To, Leased: true}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-to-16", state.RaiseVersionCommand{Version: 16}},
		{"create-namespace", createNamespace("a")},
		{"first-shard", putShard(1, "A")},
		{"second-shard", putShard(2, "A")},
		{"claim-without-lease", claim},
		{"lease", state.RecordCommand{RecordChange: state.RecordChange{Key: state.RecordKey{Kind: state.ShardLeaseKind, Name: "A"}}, At: epoch}},
		{"claim", claim},
		{"pin-taken-layout", putSharded(4, 0, toLayout("A"))},
		{"pin", putSharded(4, 0, toLayout("B"))},
		{"clear", putSharded(4, 10, &state.ShardingChange{})},
		{"unpin-shard-as-pin", state.UnpinCommand{Cid: testCid(2), Expect: 5, At: epoch}},
		{"unpin-shard", state.UnpinCommand{Cid: testCid(2), Expect: 5, At: epoch, Shard: true}},
	}
}

func TestShardsAndFormsHaveNoEvents(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	root := expectEvents(t, p, "pin.accepted default", putSharded(1, 0, nil))[0]
	expectEvents(t, p, "", putSharded(1, root.Index, toLayout("A")))
	since, audited := p.Applied(), all(t, p.Audit(t.Context(), api.AuditQuery{}))
	shard := putShard(2, "A")
	shard.Action = "pin"
	expectEvents(t, p, "", shard)
	expectEvents(t, p, "", state.UnpinCommand{Cid: testCid(2), Expect: p.Applied(), Shard: true, Action: "unpin"})
	same(t, "audit log", all(t, p.Audit(t.Context(), api.AuditQuery{})), audited)
	for namespace, want := range map[string]int{"": 2, api.AllNamespaces: 0, api.DefaultNamespace: 0, "a": 0} {
		same(t, "changes of "+namespace, len(must(p.NamespaceChanges(namespace, since, 10))), want)
	}
}

func TestMalformedShardingIsRefused(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	for _, id := range []string{"a\x00", "a b", strings.Repeat("a", 65)} {
		refuse(t, p, putShard(1, id), api.CodeInvalid, "layout ID")
	}
	refuse(t, p, putSharded(1, 0, toLayout("")), api.CodeInvalid, "layout ID")
	refuse(t, p, putSharded(1, 0, &state.ShardingChange{To: &api.Sharding{Layout: "A"}}), api.CodeInvalid, "state")
	direct := putSharded(1, accept(t, p, putShard(1, "A"))[0].Index, nil)
	expiring := direct
	direct.Pin.Mode, expiring.Pin.ExpireAt = api.ModeDirect, epoch.Add(time.Hour)
	refuse(t, p, direct, api.CodeInvalid, "recursive")
	refuse(t, p, expiring, api.CodeInvalid, "expire")
}

func TestOptionShardIsNotInCommands(t *testing.T) {
	plain := putSharded(1, 0, nil)
	asked := plain
	asked.Pin.Shard, asked.Pin.Erasure = true, "4+2"
	same(t, "version", asked.Version(), 1)
	same(t, "command", asked.Encode(), plain.Encode())
}

func TestCheckCoversShardIndexes(t *testing.T) {
	for prefix, want := range map[byte]string{layout.PrefixShard: "index of shards", layout.PrefixSharded: "index of sharded pins"} {
		fs := vfs.NewMem()
		p := withNamespaces(t, fs)
		accept(t, p, putShard(1, "A"), putSharded(2, 0, toLayout("A")))
		must(0, p.Close())
		key := keysWithPrefix(t, fs, prefix)[0]
		corrupt(t, fs, func(db *pebble.DB) error { return db.Delete(key, pebble.Sync) })
		if got := problems(t, fs); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want one about the %s", got, want)
		}
	}
}

// shardModel has the pins by the number of their CID. A claimed one has a claim of namespace a.
type shardModel map[int]api.Pin

// step draws a command for a log index, applies it, and returns it with the code of its result.
func (m shardModel) step(l *leader, index uint64) (command, api.Code) {
	n, id := l.IntN(12), pick(l, "A", "AB", "B")
	pin, exists := m[n]
	if l.IntN(3) == 0 {
		unpin := state.UnpinCommand{Cid: testCid(n), Expect: pin.Revision, Shard: pick(l, true, false)}
		if !exists || unpin.Shard != pin.IsShard() {
			return unpin, api.CodeNotFound
		} else if pin.Claimed {
			return unpin, api.CodeConflict
		}
		delete(m, n)
		return unpin, ""
	}
	put := putSharded(n, pin.Revision, pick(l, nil, nil, toLayout(id), &state.ShardingChange{}))
	put.Pin.ShardOf, put.Pin.Sharding, put.Pin.Type = pick(l, "", id), toLayout("ignored").To, pick(l, api.TypeData, api.TypeData, api.TypeShard)
	var c command = put
	if l.rarely() {
		claim := putClaim(testClaim("a", n, ""), pin.Revision)
		claim.Pin, claim.Sharding = &put.Pin, put.Sharding
		if c, pin.Claimed = claim, true; !exists {
			pin.Namespace = "a"
		}
	} else if !exists {
		pin.ShardOf = put.Pin.ShardOf
	}
	if put.Sharding != nil {
		pin.Sharding = put.Sharding.To
	}
	for k, other := range m {
		if k != n && pin.Sharding != nil && layoutOf(other) == layoutOf(pin) {
			return c, api.CodeInvalid
		}
	}
	if pin.IsShard() && (pin.Claimed || pin.Sharding != nil) {
		return c, api.CodeInvalid
	}
	if pin.Cid, pin.Revision, pin.Type = put.Pin.Cid, index, put.Pin.Type; pin.IsShard() {
		pin.Type = api.TypeShard
	}
	m[n] = pin
	return c, ""
}

func layoutOf(pin api.Pin) string {
	if pin.Sharding == nil {
		return ""
	}
	return pin.Sharding.Layout
}

func formsOf(pins ...api.Pin) (forms []string) {
	for _, pin := range pins {
		forms = append(forms, strings.Join([]string{pin.Cid.String(), string(pin.Type), pin.ShardOf, layoutOf(pin)}, "/"))
	}
	slices.Sort(forms)
	return forms
}

func (m shardModel) forms(match func(api.Pin) bool) []string {
	return formsOf(keep(slices.Collect(maps.Values(m)), match)...)
}

func (m shardModel) compareLayouts(t *testing.T, p *state.Pinset) {
	var layouts []string
	for _, id := range []string{"A", "AB", "B"} {
		shards := m.forms(func(pin api.Pin) bool { return pin.ShardOf == id })
		if same(t, "shards", formsOf(all(t, p.Shards(id))...), shards); len(shards) > 0 {
			layouts = append(layouts, id)
		}
		root, found, err := p.PinOfLayout(id)
		if want := m.forms(func(pin api.Pin) bool { return layoutOf(pin) == id }); must(found, err) || len(want) > 0 {
			same(t, "pin of a layout", formsOf(root), want)
			same(t, "its sharding", root.Sharding, toLayout(id).To)
		}
	}
	same(t, "layouts", all(t, p.ShardLayouts()), layouts)
	same(t, "sharded pins", formsOf(all(t, p.ShardedPins())...), m.forms(func(pin api.Pin) bool { return pin.Sharding != nil }))
	same(t, "number of shards", int(p.ShardCount()), len(m.forms(api.Pin.IsShard)))
}

func (m shardModel) compareNamespace(t *testing.T, p *state.Pinset, name string) {
	has := func(pin api.Pin) bool {
		return (name != "a" || pin.Claimed) && (name != api.DefaultNamespace || pin.Namespace == "")
	}
	for _, filter := range []api.PinFilter{{}, {Peer: testPeer(1)}, {CreatedAfter: epoch.Add(-time.Hour)}} {
		for _, filter.Types = range [][]api.PinType{nil, {api.TypeAll}, {api.TypeData}, {api.TypeShard}, {api.TypeData, api.TypeShard}} {
			filter.Namespace = name
			want := m.forms(func(pin api.Pin) bool {
				return has(pin) && filter.SelectsType(pin.Type) && (!pin.IsShard() || name == "" || slices.Contains(filter.Types, api.TypeShard))
			})
			same(t, "pins of "+name, formsOf(list(t, p, filter)...), want)
			same(t, "count of "+name, int(must(p.Count(t.Context(), filter))), len(want))
		}
	}
	for _, pin := range m {
		view, found, err := p.View(name, pin.Cid.Cid)
		if name != "" && (must(found, err) != (has(pin) && !pin.IsShard()) || found && layoutOf(view) != layoutOf(pin)) {
			t.Fatalf("%s sees %+v as %+v", name, pin, view)
		}
	}
}

func TestModelOfShards(t *testing.T) {
	for seed := range uint64(8) {
		p, m, l := withNamespaces(t, vfs.NewMem()), shardModel{}, &leader{Rand: rand.New(rand.NewPCG(seed, 0))}
		for round := range 30 {
			commands, want := make([]command, 4), make([]api.Code, 4)
			for i := range commands {
				commands[i], want[i] = m.step(l, p.Applied()+1)
			}
			for i, result := range propose(t, p, commands...) {
				if code(result.Err) != want[i] || result.Claim != nil && layoutOf(result.View) != layoutOf(result.Pin) {
					t.Fatalf("seed %d: %+v: %+v, want %q", seed, commands[i], result, want[i])
				}
			}
			if round == 15 {
				must(0, p.Checkpoint("snapshot"))
				must(0, p.Restore("snapshot"))
			}
			m.compareLayouts(t, p)
			for _, name := range []string{"", api.AllNamespaces, api.DefaultNamespace, "a"} {
				m.compareNamespace(t, p, name)
			}
			checkClean(t, p)
		}
	}
}
