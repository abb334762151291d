package writeack

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const a, b, c = peer.ID("a"), peer.ID("b"), peer.ID("c")

// member returns a holder's status as a function of the time since the write.
type member func(time.Duration) api.PinInfoShort

func always(status api.TrackerStatus) member {
	return func(time.Duration) api.PinInfoShort { return api.PinInfoShort{Status: status} }
}

func failing(code api.Code) member {
	return func(time.Duration) api.PinInfoShort {
		return api.PinInfoShort{Status: api.StatusPinError, ErrorCode: code, Error: string(code), Reason: api.ReasonOf(&api.Error{Code: code})}
	}
}

// fetchingFor receives a block every second until it is complete.
func fetchingFor(d time.Duration) member {
	return func(passed time.Duration) api.PinInfoShort {
		if passed >= d {
			return api.PinInfoShort{Status: api.StatusPinned}
		}
		return api.PinInfoShort{Status: api.StatusPinning, Blocks: uint64(passed / time.Second)}
	}
}

// until reports as first for some time, and then as second.
func until(d time.Duration, first, second member) member {
	return func(passed time.Duration) api.PinInfoShort {
		if passed < d {
			return first(passed)
		}
		return second(passed)
	}
}

var (
	full     = failing(api.CodeNoSpace)
	broken   = failing(api.CodeInternal)
	complete = always(api.StatusPinned)
	dead     = always(api.StatusClusterError)
	stuck    = always(api.StatusPinning)
)

// fakeCluster has one pin. Its leader considers a dead peer up for three seconds.
type fakeCluster struct {
	members map[peer.ID]member
	pin     api.Pin
	begun   time.Time

	pinErr    error         // the error of Pin
	pinErrFor time.Duration // how long Pin fails
}

func (f *fakeCluster) usable() (ids []peer.ID) {
	for _, id := range []peer.ID{a, b, c} {
		if report := f.members[id]; report != nil && (time.Since(f.begun) < 3*time.Second || report(0).Status != api.StatusClusterError) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (f *fakeCluster) Allocate(_ context.Context, options api.PinOptions) (api.Placement, error) {
	ids := f.usable()
	if len(ids) < options.ReplicationFactorMin {
		return api.Placement{}, api.ErrNotEnoughPeers
	}
	if options.ReplicationFactorMax > 0 {
		ids = ids[:min(len(ids), options.ReplicationFactorMax)]
	}
	return api.Placement{Peers: ids}, nil
}

func (f *fakeCluster) Pin(_ context.Context, request api.PinRequest) (api.PinResult, error) {
	if time.Since(f.begun) < f.pinErrFor {
		return api.PinResult{}, f.pinErr
	}
	if request.Revision != f.pin.Revision || !request.Reallocate {
		return api.PinResult{}, api.ErrConflict
	}
	if len(request.Allocations) > 0 {
		f.pin.Allocations = request.Allocations
	}
	for _, id := range f.usable() {
		if len(f.pin.Allocations) < f.pin.ReplicationFactorMax && !f.pin.AllocatedTo(id) && !slices.Contains(request.Failed, id) {
			f.pin.Allocations = append(slices.Clone(f.pin.Allocations), id)
		}
	}
	f.pin.Revision++
	return api.PinResult{Pin: f.pin}, nil
}

func (f *fakeCluster) Allocation(context.Context, api.Cid) (api.Pin, error) { return f.pin, nil }

func (f *fakeCluster) Status(context.Context, api.Cid, bool) (api.GlobalPinInfo, error) {
	info := f.pin.GlobalInfo()
	for id, report := range f.members {
		info.PeerMap[id.String()] = api.PinInfoShort{Status: api.StatusRemote}
		if f.pin.AllocatedTo(id) {
			info.PeerMap[id.String()] = report(time.Since(f.begun))
		}
	}
	return info, nil
}

func TestAwait(t *testing.T) {
	type ids = []peer.ID
	type members = map[peer.ID]member
	const second = time.Second
	for name, test := range map[string]struct {
		min, max int
		members  members
		holders  ids
		write    Write
		timeout  time.Duration

		pinErr    api.Code // the leader's answer to a change of holders
		pinErrFor time.Duration

		copies int
		after  ids           // the holders in the end; nil: unchanged
		takes  time.Duration // at least, and at most a quarter more
		slack  time.Duration // allowed on top of that
		err    string
	}{
		"stored copies need no poll":     {min: 1, max: 2, holders: ids{a, b}, write: Write{Stored: ids{a, b}}, copies: 2},
		"a stored copy off the holders":  {min: 1, max: 2, members: members{a: stuck, b: fetchingFor(second), c: stuck}, holders: ids{a, b}, write: Write{Stored: ids{a, c}}, copies: 2, takes: second},
		"the second copy":                {min: 1, max: 3, members: members{a: complete, b: fetchingFor(100 * time.Millisecond), c: stuck}, holders: ids{a, b, c}, copies: 2, takes: 100 * time.Millisecond},
		"a higher minimum":               {min: 3, max: 3, members: members{a: complete, b: complete, c: fetchingFor(second)}, holders: ids{a, b, c}, copies: 3, takes: second},
		"a maximum of one":               {min: 1, max: 1, members: members{a: complete, b: stuck}, holders: ids{a}, copies: 1},
		"every peer":                     {min: -1, max: -1, members: members{a: complete, b: dead, c: fetchingFor(second)}, copies: 2, takes: second},
		"every peer, one is up":          {min: -1, max: -1, members: members{a: complete, b: dead}, copies: 1, takes: 3 * second},
		"one peer":                       {min: 1, max: 2, members: members{a: complete}, holders: ids{a}, copies: 1},
		"a slow fetch is no stall":       {min: 1, max: 2, members: members{a: complete, b: fetchingFor(time.Hour)}, holders: ids{a, b}, copies: 2, takes: time.Hour},
		"a dead holder is replaced":      {min: 1, max: 2, members: members{a: complete, b: dead, c: complete}, holders: ids{a, b}, copies: 2, after: ids{a, c}},
		"a stored copy dies":             {min: 1, max: 2, members: members{a: dead, b: complete, c: complete}, holders: ids{a, b}, write: Write{Stored: ids{a}}, copies: 2, after: ids{b, c}},
		"too few holders get another":    {min: 1, max: 2, members: members{a: complete, b: complete}, holders: ids{a}, copies: 2, after: ids{a, b}},
		"but not after a full disk":      {min: 1, max: 2, members: members{a: complete, b: complete}, holders: ids{a}, write: Write{NoRoom: true}, copies: 1},
		"without a spare a holder stays": {min: 1, max: 2, members: members{a: complete, b: dead}, holders: ids{a, b}, copies: 1, takes: 3 * second},
		"the other peer is full":         {min: 1, max: 2, members: members{a: complete, b: failing(api.CodeNoSpace)}, holders: ids{a, b}, copies: 1, takes: declineWait},
		"below the minimum":              {min: 2, max: 2, members: members{a: complete, b: dead}, holders: ids{a, b}, copies: 1, takes: StallTimeout, err: "1 of 2 copies"},
		"the last copy may be away":      {min: 1, max: 2, members: members{a: stuck, b: dead, c: stuck}, holders: ids{a, b}, takes: StallTimeout, err: "no holder received a block"},
		"a deadline outlasts a stall":    {min: 1, max: 2, members: members{a: stuck, b: stuck}, holders: ids{a, b}, timeout: time.Hour, takes: time.Hour, err: "deadline exceeded (0 of 2"},
		"invalid content":                {min: 1, max: 2, members: members{a: failing(api.CodeInvalid), b: stuck}, holders: ids{a, b}, err: "invalid"},
		"unpinned meanwhile":             {min: 1, max: 2, members: members{a: always(api.StatusUnpinned), b: dead}, holders: ids{a, b}, err: ErrUnpinned.Error()},

		"a full holder is replaced": {min: 1, max: 2, members: members{a: complete, b: full, c: complete}, holders: ids{a, b}, copies: 2, after: ids{a, c}, takes: declineWait, slack: second},
		"also after a full disk":    {min: 1, max: 2, members: members{a: complete, b: full, c: complete}, holders: ids{a, b}, write: Write{NoRoom: true}, copies: 2, after: ids{a, c}, takes: declineWait, slack: second},
		"a full peer is tried once": {min: 1, max: 2, members: members{a: complete, b: full, c: until(30*second, stuck, full)}, holders: ids{a, b}, copies: 1, after: ids{a, c}, takes: 30*second + declineWait},
		"every peer, one is full":   {min: -1, max: -1, members: members{a: complete, b: full}, copies: 1, takes: declineWait},

		"a failing holder is replaced": {min: 1, max: 2, members: members{a: complete, b: broken, c: complete}, holders: ids{a, b}, copies: 2, after: ids{a, c}, takes: declineWait, slack: second},
		"a brief error is tolerated":   {min: 1, max: 2, members: members{a: complete, b: until(second, broken, complete), c: complete}, holders: ids{a, b}, copies: 2, takes: second},
		"errors without a copy":        {min: 1, max: 2, members: members{a: broken, b: broken, c: complete}, holders: ids{a, b}, takes: StallTimeout, err: "0 of 2 copies"},
		"a retry without a spare":      {min: 1, max: 2, members: members{a: complete, b: until(10*second, broken, complete)}, holders: ids{a, b}, copies: 2, takes: 10 * second},
		"errors without a spare":       {min: 1, max: 2, members: members{a: complete, b: broken}, holders: ids{a, b}, copies: 1, takes: disagreementWait, err: "1 of 2 copies"},
		"errors on every peer":         {min: -1, max: -1, members: members{a: complete, b: broken}, copies: 1, takes: disagreementWait, err: "1 of 2 copies"},
		"only the leader reaches it":   {min: 1, max: 2, members: members{a: complete, b: until(time.Millisecond, stuck, dead)}, holders: ids{a, b}, copies: 1, takes: disagreementWait, err: "1 of 2 copies"},

		"a leader error is retried": {min: 1, max: 2, members: members{a: complete, b: dead, c: complete}, holders: ids{a, b}, pinErr: api.CodeInternal, pinErrFor: 5 * second, copies: 2, after: ids{a, c}, takes: 5 * second, slack: 2 * second},
		"a lasting leader error":    {min: 1, max: 2, members: members{a: complete, b: dead, c: complete}, holders: ids{a, b}, pinErr: api.CodeInternal, pinErrFor: time.Hour, copies: 1, takes: disagreementWait, err: "the leader failed"},
		"the leader finds no space": {min: 1, max: 2, members: members{a: complete, b: complete}, holders: ids{a}, pinErr: api.CodeNoSpace, pinErrFor: time.Hour, copies: 1},
		"the leader finds no peer":  {min: 1, max: 2, members: members{a: complete, b: complete}, holders: ids{a}, pinErr: api.CodeNotEnoughPeers, pinErrFor: time.Hour, copies: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				write := test.write
				write.Pin = api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: test.min, ReplicationFactorMax: test.max}, Allocations: test.holders, Revision: 1}
				cluster := &fakeCluster{members: test.members, pin: write.Pin, begun: time.Now(),
					pinErr: api.Errorf(test.pinErr, "the leader failed"), pinErrFor: test.pinErrFor}
				ctx := t.Context()
				if test.timeout > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, test.timeout)
					defer cancel()
				}
				result, err := Await(ctx, cluster, write)
				if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
					t.Errorf("error %v, want %q", err, test.err)
				}
				if result.Copies != test.copies {
					t.Errorf("INV-COPIES: %d copies, want %d", result.Copies, test.copies)
				}
				if test.after == nil {
					test.after = test.holders
				}
				if !slices.Equal(cluster.pin.Allocations, test.after) || !slices.Equal(result.Allocations, test.after) || result.Revision != cluster.pin.Revision {
					t.Errorf("the pin is %+v and the result %+v, want holders %v", cluster.pin, result, test.after)
				}
				if took := time.Since(cluster.begun); took < test.takes || took > test.takes*5/4+2*2*time.Millisecond+test.slack {
					t.Errorf("it took %s, want %s", took, test.takes)
				}
			})
		})
	}
}

// shardedCluster has a pin in shards. Until the time whole, those amount to one copy, and the status shows
// lack for any further holder.
type shardedCluster struct {
	*fakeCluster
	whole time.Duration
	lack  api.TrackerStatus
}

func (s shardedCluster) StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	status := s.Status
	if q.Holdings {
		status = s.fakeCluster.Status
	}
	return func(yield func(api.GlobalPinInfo, error) bool) { yield(status(ctx, q.Cids[0], false)) }
}

func (s shardedCluster) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	info, err := s.fakeCluster.Status(ctx, id, local)
	info.Sharding = &api.ShardStatus{Sharding: api.Sharding{State: api.ShardsStored}, Survives: 1}
	if time.Since(s.begun) < s.whole {
		info.Sharding.Survives = 0
		finished := slices.DeleteFunc(copies.In(info).Holders(), func(h copies.Holder) bool { return !h.Complete() })
		for _, holder := range finished[1:] {
			info.PeerMap[holder.Peer] = api.PinInfoShort{Status: s.lack}
		}
	}
	return info, err
}

// INV-COPIES: a holder of the root is replaced for its own failure, and not for that of a shard.
func TestAwaitInShards(t *testing.T) {
	for name, test := range map[string]struct {
		second member
		whole  time.Duration
		lack   api.TrackerStatus
		copies int
		after  peer.ID
		fails  bool
	}{
		"a dead holder":                     {second: dead, copies: 2, after: c},
		"a full holder":                     {second: full, copies: 2, after: c},
		"a dead holder and a late shard":    {second: dead, whole: 5 * time.Second, lack: api.StatusPinning, copies: 2, after: c},
		"a dead holder and a lost shard":    {second: dead, whole: time.Hour, lack: api.StatusClusterError, copies: 1, after: c, fails: true},
		"a shard with an unreachable peer":  {second: complete, whole: time.Hour, lack: api.StatusClusterError, copies: 1, after: b, fails: true},
		"a shard that is waiting for peers": {second: complete, whole: time.Hour, lack: api.StatusPinQueued, copies: 1, after: b},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pin := api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2}, Allocations: []peer.ID{a, b}, Revision: 1}
				members := map[peer.ID]member{a: complete, b: test.second, c: until(time.Second, always(api.StatusPinQueued), complete)}
				cluster := shardedCluster{&fakeCluster{members: members, pin: pin, begun: time.Now()}, test.whole, test.lack}
				result, err := Await(t.Context(), cluster, Write{Pin: pin})
				if (err != nil) != test.fails || result.Copies != test.copies || !slices.Equal(result.Allocations, []peer.ID{a, test.after}) {
					t.Errorf("%+v, %v; want %d copies and the second holder %s", result, err, test.copies, test.after)
				}
			})
		})
	}
}

// A namespace's pin that all holders stopped fails with over_quota, unless they resume soon.
func TestStoppedByQuota(t *testing.T) {
	stopped := failing(api.CodeTooLarge)
	for name, test := range map[string]struct {
		second member
		want   api.Code
	}{
		"stopped":          {stopped, api.CodeOverQuota},
		"one holder copes": {fetchingFor(time.Minute), ""},
		"limit raised":     {until(time.Second, stopped, complete), ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pin := api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2},
					Namespace: "acme", Allocations: []peer.ID{a, b}}
				cluster := &fakeCluster{members: map[peer.ID]member{a: stopped, b: test.second}, pin: pin, begun: time.Now()}
				if _, err := Await(t.Context(), cluster, Write{Pin: pin, NoStallTimeout: true}); api.CodeOf(err) != test.want {
					t.Errorf("error %v, want code %q", err, test.want)
				}
			})
		})
	}
}

// A holder that is still unpinning the CID when it is pinned again does not end the wait.
func TestPinnedAgainWhileUnpinning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pin := api.Pin{Allocations: []peer.ID{a}, Timestamp: time.Now()}
		cluster := &fakeCluster{members: map[peer.ID]member{a: until(time.Second, always(api.StatusUnpinning), complete)}, pin: pin, begun: time.Now()}
		if result, err := Await(t.Context(), cluster, Write{Pin: pin}); err != nil || result.Copies != 1 {
			t.Errorf("%+v, %v", result, err)
		}
	})
}

func TestWaitWithoutStallTimeoutReportsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pin := api.Pin{Allocations: []peer.ID{a}}
		cluster := &fakeCluster{members: map[peer.ID]member{a: stuck}, pin: pin, begun: time.Now()}
		gone := errors.New("the client has gone")
		_, err := Await(t.Context(), cluster, Write{Pin: pin, NoStallTimeout: true, Progress: func(uint64, uint64) error {
			if time.Since(cluster.begun) > 2*StallTimeout {
				return gone
			}
			return nil
		}})
		if !errors.Is(err, gone) {
			t.Error(err)
		}
	})
}

// A wait for content that may yet appear still ends if the holders could not store it.
func TestPatientWaitEndsIfNoHolderCanStore(t *testing.T) {
	absent := func(time.Duration) api.PinInfoShort {
		return api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeUnavailable, Reason: api.ReasonNoProviders}
	}
	noNode := func(time.Duration) api.PinInfoShort {
		return api.PinInfoShort{Status: api.StatusPinQueued, Reason: api.ReasonNodeDown, Error: "waiting for the IPFS node"}
	}
	const late = 10 * StallTimeout
	for name, test := range map[string]struct {
		a, b member
		err  string
	}{
		"full disks":            {until(late, full, complete), until(late, full, complete), "no_space"},
		"failed disks":          {until(late, broken, complete), until(late, broken, complete), "internal"},
		"one full, one dead":    {until(late, full, complete), until(late, dead, complete), "0 of 2 copies"},
		"failed nodes":          {until(late, noNode, complete), until(late, noNode, complete), "waiting for the IPFS node"},
		"space is freed":        {until(StallTimeout/2, full, complete), until(StallTimeout/2, full, complete), ""},
		"content appears":       {until(late, absent, complete), until(late, full, complete), ""},
		"briefly full, later":   {until(late, absent, until(late+5*time.Second, full, complete)), until(late+5*time.Second, full, complete), ""},
		"holders are restarted": {until(late, dead, complete), until(late, dead, complete), ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pin := api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2}, Allocations: []peer.ID{a, b}}
				cluster := &fakeCluster{members: map[peer.ID]member{a: test.a, b: test.b}, pin: pin, begun: time.Now()}
				_, err := Await(t.Context(), cluster, Write{Pin: pin, NoStallTimeout: true})
				if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
					t.Errorf("error %v after %s, want %q", err, time.Since(cluster.begun), test.err)
				}
			})
		})
	}
}
