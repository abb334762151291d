package rpc

import (
	"context"
	"iter"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// streamer yields a set number of items, and then ends or waits for cancellation.
type streamer struct {
	stubHandler
	items   int
	hangs   bool
	running atomic.Int32
}

func (s *streamer) each(ctx context.Context, item func() bool) {
	s.running.Add(1)
	defer s.running.Add(-1)
	for range s.items {
		if !item() {
			return
		}
	}
	if s.hangs {
		<-ctx.Done()
	}
}

func (s *streamer) LocalStatusAll(ctx context.Context, _ api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		s.each(ctx, func() bool { return yield(api.PinInfo{}, nil) })
	}
}

func (s *streamer) LocalRecoverAll(ctx context.Context) iter.Seq2[api.PinInfo, error] {
	return s.LocalStatusAll(ctx, api.StatusQuery{})
}

func (s *streamer) CollectGarbage(ctx context.Context, emit func(api.RepoGCKey)) error {
	s.each(ctx, func() bool { emit(api.RepoGCKey{}); return true })
	return ctx.Err()
}

func (s *streamer) Blocks(ctx context.Context, _ []api.Cid) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		s.each(ctx, func() bool { return yield(api.Block{Cid: empty}, nil) })
	}
}

func (s *streamer) PutBlocks(ctx context.Context, blocks []api.Block) error {
	s.each(ctx, func() bool { return true })
	return ctx.Err()
}

// reader counts the items of a stream until stop returns true.
func reader[T any](items iter.Seq2[T, error], stop func(items int) bool) func() (int, error) {
	return func() (n int, err error) {
		for _, err := range items {
			if err != nil {
				return n, err
			}
			if n++; stop(n) {
				break
			}
		}
		return n, nil
	}
}

// empty is the CID of the empty block.
var empty = api.NewCid(cid.NewCidV1(cid.Raw, []byte{0, 0}))

// streams returns a reader for every kind of stream.
func streams(ctx context.Context, c *Client, to peer.ID, stop func(items int) bool) map[string]func() (int, error) {
	read := func(items iter.Seq2[api.PinInfo, error]) func() (int, error) { return reader(items, stop) }
	legacy := func(method string) iter.Seq2[api.PinInfo, error] {
		if method == "StatusAll" {
			return legacyStream[api.StatusQuery, api.PinInfo](ctx, c, to, serviceTracker, method, api.StatusQuery{})
		}
		return legacyStream[Nothing, api.PinInfo](ctx, c, to, serviceTracker, method, Nothing{})
	}
	return map[string]func() (int, error){
		"StatusEach":  read(c.StatusAll(ctx, to, api.StatusQuery{})),
		"RecoverEach": read(c.RecoverAll(ctx, to)),
		"StatusAll":   read(legacy("StatusAll")),
		"RecoverAll":  read(legacy("RecoverAll")),
		"GetBlocks":   reader(c.Blocks(ctx, to, []api.Cid{empty}), stop),
		"CollectGarbage": func() (int, error) {
			n := 0
			err := c.CollectGarbage(ctx, to, func(api.RepoGCKey) { n++ })
			stop(n)
			return n, err
		},
		"PutBlocks": func() (int, error) {
			s := c.OpenBlocks(ctx, to)
			for n := 1; n <= 600; n++ {
				if err := s.Put([]api.Block{{Cid: empty}}); err != nil {
					_ = s.Close()
					return n, err
				}
				if stop(n) {
					s.Abort()
					return n, nil
				}
			}
			return 600, s.Close()
		},
	}
}

// settled waits until the extra goroutines and all streams are gone.
func settled(t *testing.T, event string, goroutines int, hosts ...host.Host) {
	t.Helper()
	open := func() (n int) {
		for _, h := range hosts {
			for _, conn := range h.Network().Conns() {
				for _, s := range conn.GetStreams() {
					if s.Protocol() == api.RPCProtocol || s.Protocol() == api.BlocksProtocol || s.Protocol() == api.LendProtocol {
						n++
					}
				}
			}
		}
		return n
	}
	deadline, tick := time.After(10*time.Second), time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for runtime.NumGoroutine() > goroutines || open() > 0 {
		select {
		case <-tick.C:
		case <-deadline:
			buf := make([]byte, 1<<20)
			text := string(buf[:runtime.Stack(buf, true)])
			for _, g := range strings.Split(text, "\n\n") {
				if strings.Contains(g, "gorpc") || strings.Contains(g, "holdfast") {
					t.Log(g)
				}
			}
			t.Fatalf("%s: %d goroutines of %d, %d streams are left", event, runtime.NumGoroutine(), goroutines, open())
		}
	}
}

// No stream leaks on either side, whether it is completed, abandoned, cancelled or disconnected.
func TestStreamsEnd(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	f := &streamer{items: 600}
	services := Services{Cluster: f, Joiner: f, Tracker: f, Monitor: f, Node: f}
	if _, err := Serve(callee, services, func(peer.ID) Role { return Voter }); err != nil {
		t.Fatal(err)
	}
	c := NewClient(NewTransport(caller))
	if _, err := c.ReadIndex(t.Context(), callee.ID()); err != nil {
		t.Fatal(err)
	}
	never := func(int) bool { return false }
	var before int
	settle := func(event string) { t.Helper(); settled(t, event, before, caller, callee) }
	before = runtime.NumGoroutine() + 2
	for name, read := range streams(t.Context(), c, callee.ID(), never) {
		if n, err := read(); err != nil || n != 600 {
			t.Errorf("%s: %d items, %v", name, n, err)
		}
		settle(name + " to its end")
	}
	for name, read := range streams(t.Context(), c, callee.ID(), func(n int) bool { return n == 10 }) {
		if _, err := read(); err != nil {
			t.Errorf("%s left: %v", name, err)
		}
		settle(name + " left in the middle")
	}
	f.hangs = true
	for name := range streams(t.Context(), c, callee.ID(), never) {
		if name == "StatusAll" || name == "RecoverAll" {
			continue // a write-only stream notices only on the next write
		}
		ctx, cancel := context.WithCancel(t.Context())
		var done sync.WaitGroup
		done.Go(func() {
			if _, err := streams(ctx, c, callee.ID(), never)[name](); err == nil {
				t.Errorf("%s called off: taken for whole", name)
			}
		})
		for began := time.Now(); f.running.Load() == 0; runtime.Gosched() {
			if time.Since(began) > time.Minute {
				t.Errorf("%s did not reach its handler", name)
				break
			}
		}
		cancel()
		done.Wait()
		settle(name + " called off")
	}
}

// A stream that ends without its final frame is an error.
func TestStreamsBreak(t *testing.T) {
	for _, how := range []string{"reset", "closed", "connection"} {
		caller, callee := newHost(t), newHost(t)
		caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
		breakAfter := func(s network.Stream, frame []byte) {
			_, _ = s.Read(make([]byte, 1))
			_, _ = s.Write(frame)
			switch how {
			case "reset":
				_ = s.Reset()
			case "closed":
				_ = s.Close()
			case "connection":
				_ = s.Conn().Close()
			}
		}
		callee.SetStreamHandler(api.RPCProtocol, func(s network.Stream) {
			breakAfter(s, encoded(t, map[string]any{}, map[string]any{"Items": []any{map[string]any{}}}))
		})
		callee.SetStreamHandler(api.LendProtocol, func(s network.Stream) {
			breakAfter(s, written(t, api.BlockBatch{Blocks: []api.Block{{Cid: empty}}}))
		})
		c := NewClient(NewTransport(caller))
		for name, read := range streams(t.Context(), c, callee.ID(), func(int) bool { return false }) {
			if name == "StatusAll" || name == "RecoverAll" {
				continue // legacy streams have no end marker
			}
			if _, err := read(); api.CodeOf(err) != api.CodeUnavailable {
				t.Errorf("%s, %s: %v", name, how, err)
			}
		}
	}
}
