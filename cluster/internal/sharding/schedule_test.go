package sharding

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/state"
)

// term is the leader of a cluster with one holder. It counts the pins that its feeds read, and the status queries.
type term struct {
	*state.Pinset
	t        *testing.T
	holder   peer.ID
	reviewer *reviewer
	sweeper  *sweeper
	leases   leaseList

	status  atomic.Value // the api.TrackerStatus of every copy
	lost    api.Cid      // a pin that has no copy, whatever status says
	queries atomic.Int64
	reads   int
}

func inTerm(t *testing.T, test func(*term)) {
	synctest.Test(t, func(t *testing.T) {
		pinset, err := state.Open(vfs.NewMem(), "state")
		if err != nil {
			t.Fatal(err)
		}
		defer pinset.Close()
		m := &term{Pinset: pinset, t: t, holder: peer.ID(namedCid("holder").Hash())}
		m.status.Store(api.StatusPinned)
		m.apply(state.InitClusterCommand{ClusterID: "c", Member: api.Member{ID: m.holder, CommandVersion: state.CommandVersion}},
			state.RaiseVersionCommand{Version: state.CommandVersion})
		l := &Leader{State: pinset, Pins: m, Ask: statusquery.Over(m), Watcher: watch.Over(pinset, m.StatusOf), Wall: time.Now, Logger: slog.New(slog.DiscardHandler)}
		m.reviewer, m.sweeper = l.newReviewer(m), l.newSweeper(m, nil)
		defer m.reviewer.polls.Close()
		test(m)
	})
}

func namedCid(name string) api.Cid {
	sum, _ := multihash.Sum([]byte(name), multihash.SHA2_256, -1) // a known hash function cannot fail
	return api.NewCid(cid.NewCidV1(cid.Raw, sum))
}

func (m *term) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *term) apply(commands ...agreement.Command) {
	m.t.Helper()
	for _, cmd := range commands {
		results, err := m.Apply(m.Applied()+1, [][]byte{cmd.Encode()})
		if m.must(err); results[0].(*state.Result).Err != nil {
			m.t.Fatal(results[0].(*state.Result).Err)
		}
	}
}

func (m *term) stored(name string) api.Pin {
	pin, _, err := m.Pinset.Get(namedCid(name).Cid)
	m.must(err)
	return pin
}

// write returns the command that stores a pin with one copy. to may be nil.
func (m *term) write(name string, to *api.Sharding) state.PinCommand {
	return state.PinCommand{Expect: m.stored(name).Revision, At: time.Now(), Sharding: &state.ShardingChange{To: to},
		Pin: api.Pin{Cid: namedCid(name), Type: api.TypeData, MaxDepth: -1, Allocations: []peer.ID{m.holder},
			PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 1}}}
}

func (m *term) addShard(layout string) {
	shard := m.write("shard of "+layout, nil)
	shard.Pin.ShardOf, shard.Sharding = layout, nil
	m.apply(shard)
}

// add stores a pin with one shard, in a layout of the same name.
func (m *term) add(name string, in api.ShardingState) {
	m.apply(m.write(name, &api.Sharding{State: in, Layout: name, ShardSize: api.MinShardSize, Shards: 1, Blocks: 1, Bytes: 1}))
	m.addShard(name)
}

func (m *term) unpin(name string) {
	m.apply(state.UnpinCommand{Cid: namedCid(name).Cid, Expect: m.stored(name).Revision, At: time.Now()})
}

// run runs the rounds of a period, and returns their counts and the layouts that the last one found unused.
func (m *term) run(period time.Duration) (reads, queries int, unused []string) {
	m.t.Helper()
	m.reads = 0
	m.queries.Store(0)
	for range period / roundInterval {
		time.Sleep(roundInterval)
		var err error
		unused, err = m.sweeper.unused()
		m.must(errors.Join(err, m.reviewer.expireLeases(m.t.Context(), &m.leases), m.reviewer.reviewPins(m.t.Context())))
	}
	return m.reads, int(m.queries.Load()), unused
}

func (m *term) Get(c cid.Cid) (api.Pin, bool, error) {
	m.reads++
	return m.Pinset.Get(c)
}

func (m *term) ShardedPins() iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		m.Pinset.ShardedPins()(func(pin api.Pin, err error) bool {
			m.reads++
			return yield(pin, err)
		})
	}
}

func (m *term) StatusOf(_ context.Context, pins []api.Pin, _ api.StatusQuery) (infos []api.GlobalPinInfo) {
	m.queries.Add(1)
	for _, pin := range pins {
		info := pin.GlobalInfo()
		status := api.PinInfoShort{Status: m.status.Load().(api.TrackerStatus)}
		if pin.Cid == m.lost {
			status.Status = api.StatusPinError
		}
		for _, holder := range pin.Allocations {
			info.PeerMap[holder.String()] = status
		}
		infos = append(infos, info)
	}
	return infos
}

func (m *term) Decide(ctx context.Context, _ api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error) {
	cmd, err := next(ctx)
	if err == nil {
		m.apply(cmd)
	}
	return api.PinResult{}, err
}

func (m *term) Pin(context.Context, api.PinRequest) (api.PinResult, error) {
	return api.PinResult{}, errors.New("the shards already have the options of their pin")
}

func (m *term) Replace(context.Context, api.Pin, map[peer.ID]bool, bool) (agreement.Command, error) {
	return nil, agreement.ErrNothingToDo
}

func (m *term) Look(map[peer.ID]bool) ([]allocator.Candidate, bool) {
	return []allocator.Candidate{{ID: m.holder, Free: 1 << 30, Usable: true, Live: true}}, false
}

func TestFinishedPinsAreReadOnlyAfterAChange(t *testing.T) {
	const pins, perPin = 100, 3 // each of the two feeds reads a pin, and so does its review
	inTerm(t, func(m *term) {
		expect := func(after string, want int) {
			t.Helper()
			if reads, queries, _ := m.run(time.Minute); reads != want || queries > 0 {
				t.Errorf("after %s: %d reads and %d status queries, want %d and none", after, reads, queries, want)
			}
		}
		for i := range pins {
			m.add(fmt.Sprint(i), api.ShardsStored)
		}
		expect("the election", pins*perPin)
		expect("nothing", 0)
		m.apply(m.write("7", m.stored("7").Sharding))
		expect("a write", perPin)
		m.apply(state.SetRoleCommand{ID: m.holder, Role: api.RoleVoter})
		expect("a change of role", 0)
		m.apply(state.SetDrainingCommand{ID: m.holder, Draining: true})
		expect("the start of a drain", pins)
		for i := range 2 * minFeedBatch {
			m.apply(m.write(fmt.Sprint("whole", i), nil))
		}
		expect("many writes of other pins", 2*pins)
		m.must(m.Close()) // any read now fails its round
		expect("nothing", 0)
	})
}

func TestUnfinishedPinsFollowTheWatcher(t *testing.T) {
	inTerm(t, func(m *term) {
		m.status.Store(api.StatusPinning)
		m.apply(m.write("a", nil))
		m.run(time.Minute)
		m.add("a", api.ShardsSplitting)
		m.run(20 * time.Minute)
		if _, queries, _ := m.run(time.Minute); queries == 0 || m.stored("a").Sharding.Complete() {
			t.Fatalf("after %d status queries the pin is %+v", queries, m.stored("a").Sharding)
		}
		m.reviewer.polls.Remove(namedCid("a"))
		if reads, queries, _ := m.run(time.Minute); reads+queries > 0 {
			t.Errorf("without polls: %d reads and %d status queries", reads, queries)
		}
		m.reviewer.polls.Add("", namedCid("a"))
		m.status.Store(api.StatusPinned)
		if m.run(time.Minute); !m.stored("a").Sharding.Complete() {
			t.Errorf("the pin is %+v", m.stored("a").Sharding)
		}
		if reads, queries, _ := m.run(time.Minute); reads+queries > 0 || len(m.reviewer.open) > 0 {
			t.Errorf("after the conversion: %d reads and %d status queries", reads, queries)
		}
	})
}

func TestBuildWithSilentHoldersStartsAgainInTime(t *testing.T) {
	inTerm(t, func(m *term) {
		m.status.Store(api.StatusClusterError)
		m.add("a", api.ShardsBuilding)
		if m.run(holderPatience - time.Minute); m.stored("a").Sharding.Layout != "a" {
			t.Fatalf("too early: %+v", m.stored("a").Sharding)
		}
		if _, _, unused := m.run(2 * time.Minute); m.stored("a").Sharding.Base != "a" || len(unused) > 0 || len(m.reviewer.unreadable) > 0 {
			t.Errorf("the pin is %+v, and %v are unused", m.stored("a").Sharding, unused)
		}
	})
}

// The pin already has a base, so a new layout would drop the present one.
func TestSilenceDropsNoShardsOfABuild(t *testing.T) {
	inTerm(t, func(m *term) {
		m.holder = peer.ID(namedCid("silent").Hash())
		m.apply(state.CreateTokenCommand{ExpiresAt: time.Now().Add(time.Hour)},
			state.JoinCommand{At: time.Now(), Member: api.Member{ID: m.holder, Name: "silent", CommandVersion: state.CommandVersion}})
		m.status.Store(api.StatusClusterError)
		m.apply(m.write("a", &api.Sharding{State: api.ShardsBuilding, Layout: "a", ShardSize: api.MinShardSize, Shards: 1, Blocks: 1, Bytes: 1, Base: "old"}))
		m.addShard("a")
		if _, _, unused := m.run(2 * importPatience); m.stored("a").Sharding.Layout != "a" || len(unused) > 0 {
			t.Fatalf("the pin is %+v, and %v are unused", m.stored("a").Sharding, unused)
		}
		m.apply(state.RemoveMemberCommand{ID: m.holder})
		if m.run(time.Minute); m.stored("a").Sharding.Layout == "a" {
			t.Errorf("after the removal of its holder, the pin is %+v", m.stored("a").Sharding)
		}
	})
}

func TestSweepFindsEveryUnusedLayout(t *testing.T) {
	for _, otherWrites := range []int{0, minFeedBatch} {
		inTerm(t, func(m *term) {
			expect := func(want ...string) {
				t.Helper()
				for i := range otherWrites {
					m.apply(m.write(fmt.Sprint("whole", i), nil))
				}
				if _, _, unused := m.run(roundInterval); !slices.Equal(unused, want) {
					t.Fatalf("with %d other writes, %v are unused, want %v", otherWrites, unused, want)
				}
			}
			m.addShard("a") // before the election
			m.add("b", api.ShardsStored)
			m.add("c", api.ShardsStored)
			m.apply(state.RecordCommand{RecordChange: state.RecordChange{Key: leaseKey("d"), Value: "{}"}, At: time.Now()})
			m.addShard("d")
			expect("a")
			m.apply(m.write("update", &api.Sharding{State: api.ShardsBuilding, Layout: "update", ShardSize: api.MinShardSize, Base: "c"}))
			m.unpin("b")
			m.unpin("c")
			expect("a", "b")
			lease, err := m.Record(leaseKey("d"))
			m.must(err)
			m.apply(state.RecordCommand{RecordChange: state.RecordChange{Key: leaseKey("d"), Expect: lease.Revision, Remove: true}, At: time.Now()})
			m.unpin("update")
			m.add("e", api.ShardsStored) // between two rounds
			m.unpin("e")
			expect("a", "b", "c", "d", "e")
		})
	}
}
