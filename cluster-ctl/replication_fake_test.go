package main

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// fakeCopies fakes the replication, scrub and proof API.
type fakeCopies struct {
	resting   []api.Maintenance
	balancing bool
	paused    time.Duration
	adopting  bool
}

func (f *fakeCopies) Repair(context.Context) (api.Repair, error) {
	left, none, bytes, seconds := uint64(1200), uint64(0), uint64(3<<30), 96.0
	return api.Repair{Leader: mustPeer(fakePeers[0].id), LeaderName: "peer0", PinsPerSecond: 1000, BytesPerSecond: 50 << 20, QueuedPins: 1, Sources: []api.RepairSource{
		{Reason: api.RepairLost, PinsLeft: &left, BytesLeft: &bytes, UnderWay: 64, PinsMoved: 350, BytesMoved: 1 << 30, Failed: 1, PinsPerSecond: 12.5, BytesPerSecond: 1 << 20, SecondsLeft: &seconds,
			Blocked: []string{"peer2 is down\x1b[1m"}},
		{Reason: api.RepairShort, PinsLeft: &none, BytesLeft: &none},
		{Reason: "later"},
	}}, nil
}

// Maintain reports that the first peer has long been back.
func (f *fakeCopies) Maintain(_ context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	switch {
	case req.Peer == mustPeer(fakePeers[2].id):
		return nil, api.Errorf(api.CodeNotFound, "%s is not a member of this cluster", req.Peer)
	case req.Begin:
		m := api.Maintenance{Peer: req.Peer, On: true, Since: fakeTime, Until: fakeTime.Add(req.For)}
		if req.Peer != "" {
			m.PeerName, m.Note = "peer0", "the peer has been back for 20m0s"
		}
		f.resting = append(f.resting, m)
	case req.End:
		f.resting = nil
	}
	return f.resting, nil
}

// Rebalance reports a running rebalance after it was started.
func (f *fakeCopies) Rebalance(_ context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	left, bytes, then := uint64(300), uint64(100<<30), uint64(500<<30)
	out := api.Rebalance{Peers: []api.PeerLevel{{Peer: mustPeer(fakePeers[0].id), PeerName: "peer0", UsedBytes: 600 << 30, CapacityBytes: 1000 << 30},
		{Peer: mustPeer(fakePeers[1].id), UsedBytes: 400 << 30, CapacityBytes: 1000 << 30}}}
	since, ended := fakeTime, fakeTime.Add(time.Hour)
	switch {
	case req.Plan:
		out.PinsToMove, out.BytesToMove = &left, &bytes
		out.Peers[0].PlannedBytes, out.Peers[1].PlannedBytes = &then, &then
	case req.Begin:
		f.balancing, out.Running, out.Since = true, true, &since
	case req.Cancel, !f.balancing:
		f.balancing, out.Since, out.Ended = false, &since, &ended
	default:
		out.Running, out.Since, out.PinsToMove, out.BytesToMove = true, &since, &left, &bytes
	}
	return out, nil
}

// Scrub is running on the first peer, finished on the second, and fails on the third.
func (f *fakeCopies) Scrub(_ context.Context, req api.ScrubRequest) ([]api.Scrub, error) {
	if req.Peer == mustPeer(fakePeers[2].id) {
		return nil, api.Errorf(api.CodeUnsupported, "peer2 is of an older version")
	}
	if req.Start {
		f.paused = 0
	}
	if req.Pause {
		f.paused = req.For
	}
	began, next, seconds := fakeTime, fakeTime.Add(30*24*time.Hour), 100_000.0
	held := api.Amount{Pins: 1200, Blocks: 1 << 20, Bytes: 3 << 40}
	out := []api.Scrub{
		{State: api.ScrubRunning, Began: &began, Held: held, Read: api.Amount{Pins: 1, Blocks: 1 << 18, Bytes: 1 << 40}, SecondsLeft: &seconds, PinsLost: 2, PinsUnmended: 1},
		{State: api.ScrubWaiting, Began: &began, Held: held, Read: held, Next: &next,
			Last: &api.ScrubResult{Began: began, Ended: began.Add(time.Hour), Read: held, PinsLost: 3}},
		{Error: "peer2 is of an older version\x1b[1m"},
	}
	if f.paused > 0 {
		until := fakeTime.Add(f.paused)
		out[0].State, out[0].Next, out[0].SecondsLeft = api.ScrubPaused, &until, nil
	}
	for i := range out {
		out[i].Peer, out[i].PeerName = mustPeer(fakePeers[i].id), fakePeers[i].name
	}
	if req.Peer != "" {
		return slices.DeleteFunc(out, func(s api.Scrub) bool { return s.Peer != req.Peer }), nil
	}
	return out, nil
}

// Usage reports more for all pins than for a filter.
func (f *fakeCopies) Usage(_ context.Context, filter api.PinFilter) (api.Usage, error) {
	one, disk := api.Amount{Pins: 1000, Blocks: 50_000, Bytes: 10 << 30}, uint64(12<<30)
	if !filter.SelectsAll() {
		one = api.Amount{Pins: 1, Blocks: 5, Bytes: 1 << 20}
	}
	return api.Usage{Content: one, Copies: one.Plus(one), PinsLeftOut: 1, Note: api.SizeNote, Peers: []api.PeerUsage{
		{Peer: mustPeer(fakePeers[0].id), PeerName: "peer0", Copies: one, RepoBytes: &disk},
		{Peer: mustPeer(fakePeers[1].id), PeerName: "peer1", Copies: one},
		{Peer: mustPeer(fakePeers[2].id), Error: "it is down"}}}, nil
}

// Sizes returns one complete pin and one that no peer has yet.
func (f *fakeCopies) Sizes(_ context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	blocks, bytes := uint64(4915), uint64(12<<30)
	pin := func(text, name string) api.Pin {
		c, err := api.ParseCid(text)
		if err != nil {
			panic(err)
		}
		return api.Pin{Cid: c, Type: api.TypeData, PinOptions: api.PinOptions{Name: name, Mode: api.ModeRecursive}}
	}
	if filter.Name == "none" {
		return fake.Yields[api.SizedPin](nil)
	}
	unknown := api.SizedPin{Pin: pin("bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi", "new\x1b[1m")}
	if filter.Name == "new" {
		return fake.Yields(nil, unknown)
	}
	return fake.Yields(nil, api.SizedPin{Pin: pin("bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq", "docs"), Blocks: &blocks, Bytes: &bytes}, unknown)
}

// Prove covers the block "hello", which the first peer has and the second has lost.
func (f *fakeCopies) Prove(ctx context.Context, in api.Challenge) (api.Proof, error) {
	data := []byte("hello")
	if sum, err := in.Cid.Prefix().Sum(data); err != nil || !sum.Equals(in.Cid.Cid) {
		return api.Proof{}, api.Errorf(api.CodeNotFound, "%s is not part of the pinset", in.Cid)
	}
	out := api.Proof{Cid: in.Cid, Mode: api.ModeRecursive, Nonce: cmp.Or(in.Nonce, "made by peer0")}
	blocks, err := proof.Sample(ctx, in.Cid.Cid, out.Mode, out.Nonce, func(context.Context, cid.Cid) ([]byte, error) { return data, nil })
	if err != nil {
		return out, err
	}
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		return out, err
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return out, err
	}
	signed, err := proof.Sign(key, proof.Statement{Cid: in.Cid, Mode: out.Mode, Nonce: out.Nonce, At: fakeTime, Blocks: 1, Bytes: 5}, blocks)
	out.Blocks, out.Peers = blocks, []api.PeerProof{{Peer: id, PeerName: "peer0", Statement: signed}}
	if out.Nonce == "one has lost it" {
		out.Peers = append(out.Peers, api.PeerProof{Peer: mustPeer(fakePeers[1].id), PeerName: "peer1", Error: "block is not there\x1b[1m"})
	}
	return out, err
}

// Policy reports a running policy change after it was started.
func (f *fakeCopies) Policy(_ context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	out := api.PolicyChange{Pins: 50_000, Policy: api.Policy{ReplicationFactorMin: 2, ReplicationFactorMax: 3, Require: []string{"region=eu"}, SpreadBy: []string{"zone", "rack"}}}
	switch {
	case req.Diff:
		out.Checked, out.Changed = 50_000, 40_000
		out.Asked = []api.PolicyAsked{{ReplicationFactorMin: 1, ReplicationFactorMax: 2, Pins: 9_000}, {ReplicationFactorMin: -1, ReplicationFactorMax: -1, Pins: 1_000}}
		if req.FromMin == 1 && req.FromMax == 2 {
			out.Changed, out.Asked, out.Estimated = 49_000, out.Asked[1:], true
		}
		out.Peers = []api.PolicyPeer{{Peer: mustPeer(fakePeers[0].id), PeerName: "peer0", Gets: 30_000, GetBytes: 30 << 30}, {Peer: mustPeer(fakePeers[1].id), Gets: 10_000, GetBytes: 10 << 30, Loses: 5}}
		return out, nil
	case req.Begin:
		f.adopting = true
	case req.Cancel:
		f.adopting = false
	}
	since, ended := fakeTime, fakeTime.Add(time.Hour)
	if out.Running, out.Since = f.adopting, &since; f.adopting {
		out.Checked, out.Changed, out.Note = 10_000, 8_000, "it waits"
	} else {
		out.Ended = &ended
	}
	return out, nil
}
