package rpc

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// leaseCounter counts held leases and signals each release.
type leaseCounter struct {
	stubHandler
	held  atomic.Int32
	ended chan struct{}
}

func (l *leaseCounter) Lease(context.Context) (func(), error) {
	l.held.Add(1)
	return func() { l.held.Add(-1); l.ended <- struct{}{} }, nil
}

func (l *leaseCounter) open(t *testing.T) (*Client, peer.ID) {
	var network Memory
	member := func(peer.ID) Role { return Voter }
	to := test.RandPeerIDFatal(t)
	network.Serve(to, Services{Cluster: l, Joiner: l, Tracker: l, Monitor: l, Node: l}, member)
	return NewClient(network.Serve(test.RandPeerIDFatal(t), Services{}, member)), to
}

// A stalled sender loses its lease. One that sends keep-alives keeps it indefinitely.
func TestSilentSenderLosesItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &leaseCounter{ended: make(chan struct{}, 1)}
		c, to := l.open(t)
		s := c.OpenBlocks(t.Context(), to)
		begin := time.Now()
		for time.Since(begin) < 3*blockIdleTimeout {
			if err := s.Put(nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(blockIdleTimeout - time.Second)
			synctest.Wait()
			if l.held.Load() != 1 {
				t.Fatalf("the lease of a living sender ended after %s", time.Since(begin))
			}
		}
		begin = time.Now()
		<-l.ended
		if took := time.Since(begin); took > blockIdleTimeout || l.held.Load() != 0 {
			t.Errorf("the lease of a silent sender ended after %s", took)
		}
		err := s.Put([]api.Block{{}})
		if err == nil {
			err = s.Close()
		} else {
			_ = s.Close()
		}
		if !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("the sender comes to life and is told %v", err)
		}
	})
}

// The lease ends with the sender's context.
func TestLeaseEndsWithTheAdd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &leaseCounter{ended: make(chan struct{}, 1)}
		c, to := l.open(t)
		ctx, cancel := context.WithCancel(t.Context())
		s := c.OpenBlocks(ctx, to)
		if err := s.Put([]api.Block{{}}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		begin := time.Now()
		cancel()
		<-l.ended
		if took := time.Since(begin); took != 0 {
			t.Errorf("the lease ended %s after the add", took)
		}
		_ = s.Close()
	})
}

// The lease outlasts Flush, because another peer of the add may delay the pin (INV-KEPT).
func TestLeaseOutlastsTheFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &leaseCounter{ended: make(chan struct{}, 1)}
		c, to := l.open(t)
		s := c.OpenBlocks(t.Context(), to)
		if err := errors.Join(s.Put([]api.Block{{}}), s.Flush()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(blockIdleTimeout - time.Second)
		if l.held.Load() != 1 {
			t.Error("the lease ended before the sender let go")
		}
		begin := time.Now()
		if err := s.Close(); err != nil || s.Broke() {
			t.Errorf("%v; it broke off: %v", err, s.Broke())
		}
		<-l.ended
		if took := time.Since(begin); took != 0 {
			t.Errorf("the lease ended %s after the add", took)
		}
	})
}

// The sender notices that a restart or timeout has ended the lease.
func TestSenderLearnsOfALostLease(t *testing.T) {
	flushed := func(t *testing.T, c *Client, to peer.ID) *BlockStream {
		s := c.OpenBlocks(t.Context(), to)
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		return s
	}
	synctest.Test(t, func(t *testing.T) {
		c, to := (&leaseCounter{ended: make(chan struct{}, 1)}).open(t)
		s := flushed(t, c, to)
		time.Sleep(blockIdleTimeout + time.Second)
		if err := s.Close(); err != nil || !s.Broke() {
			t.Errorf("it has waited too long: %v, %v", err, s.Broke())
		}
	})
	// The first release ends the stream after the flush, which does not count as a lost lease.
	firstRelease := func(s network.Stream) {
		defer s.Close()
		if _, err := readBatch(t.Context(), s, nil); err == nil {
			_ = writeMessage(s, Reply[uint64]{}, maxReply)
		}
	}
	for _, how := range []string{"stays", "is gone", "is older", "speaks rpc only"} {
		caller, callee := newHost(t), newHost(t)
		caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
		served := callee
		if how == "speaks rpc only" {
			served = rpcOnly{callee}
		}
		if _, err := Serve(served, stubServices(), func(peer.ID) Role { return Learner }); err != nil {
			t.Fatal(err)
		}
		if how == "is older" {
			callee.SetStreamHandler(api.BlocksProtocol, firstRelease)
		}
		s := flushed(t, NewClient(NewTransport(caller)), callee.ID())
		if how == "is gone" {
			_ = callee.Close()
		}
		if how == "is gone" || how == "is older" {
			<-s.done
		}
		if err := s.Close(); err != nil || s.Broke() != (how == "is gone") {
			t.Errorf("the peer %s: %v; it broke off: %v", how, err, s.Broke())
		}
	}
}

// ownerLog reports the owner of each lease, and of each call that reuses blocks.
type ownerLog struct {
	stubHandler
	owners chan writeowner.Owner
}

func (l ownerLog) Lease(ctx context.Context) (func(), error) {
	l.owners <- writeowner.From(ctx)
	return func() {}, nil
}

// keeperLog is the node of an ownerLog.
type keeperLog struct {
	reuse.Node
	owners chan writeowner.Owner
}

func (l keeperLog) KeepBlocks(ctx context.Context, _ []cid.Cid) ([]bool, error) {
	l.owners <- writeowner.From(ctx)
	return nil, nil
}

func (l keeperLog) KeepDAG(ctx context.Context, _ reuse.Survey, _ func(uint64) error) (reuse.Finding, error) {
	l.owners <- writeowner.From(ctx)
	return reuse.Finding{Done: true}, nil
}

// drained opens a stream and waits for the reply to one batch. It returns the lease that the peer has named.
func drained(t *testing.T, c *Client, to peer.ID, batch ...api.Block) writeowner.ID {
	var lease writeowner.Remote
	s := c.OpenBlocks(lease.In(t.Context()), to)
	t.Cleanup(s.Abort)
	if err := errors.Join(s.Put(batch), s.Drain()); err != nil {
		t.Fatal(err)
	}
	return lease.ID()
}

// Reused blocks count for the stream that a call names. A call of an earlier release names none, and counts
// for all streams of its peer (INV-KEPT).
func TestReuseCountsForItsStream(t *testing.T) {
	for _, onlyRPC := range []bool{false, true} {
		callee, owners, services := newHost(t), make(chan writeowner.Owner, 1), stubServices()
		services.Node, services.Reuse = ownerLog{owners: owners}, reuse.Server{Node: keeperLog{owners: owners}}
		served := callee
		if onlyRPC {
			served = rpcOnly{callee}
		}
		if _, err := Serve(served, services, func(peer.ID) Role { return Learner }); err != nil {
			t.Fatal(err)
		}
		connect := func() *Client {
			caller := newHost(t)
			caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
			return NewClient(NewTransport(caller))
		}
		c, to := connect(), callee.ID()
		id, own := drained(t, c, to), <-owners
		drained(t, c, to)
		sibling := <-owners
		drained(t, connect(), to)
		foreign := <-owners
		for _, lease := range []writeowner.ID{id, 0} {
			check := func(call string, err error) {
				if err != nil {
					t.Fatal(err)
				}
				if w := <-owners; !own.Covers(w) || sibling.Covers(w) != (lease == 0) || foreign.Covers(w) || id == 0 {
					t.Errorf("%s under lease %d of %+v belongs to %+v", call, lease, own, w)
				}
			}
			_, err := c.Reuse(to).Keep(t.Context(), lease, nil)
			check("Keep", err)
			for _, err := range c.Reuse(to).Survey(t.Context(), reuse.Survey{Lease: lease}) {
				check("Survey", err)
			}
		}
	}
}

// An earlier release replies only with counts.
func TestCountIsNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to := (&leaseCounter{ended: make(chan struct{}, 1)}).open(t)
		if id := drained(t, c, to, api.Block{}); id != 0 {
			t.Errorf("the lease is %d", id)
		}
	})
}

// rpcOnly is a host without the blocks protocol.
type rpcOnly struct{ host.Host }

func (h rpcOnly) SetStreamHandler(id protocol.ID, handler network.StreamHandler) {
	if id != api.BlocksProtocol {
		h.Host.SetStreamHandler(id, handler)
	}
}
