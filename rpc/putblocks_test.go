package rpc

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// header returns a length-prefixed header.
func header(rest ...[]byte) []byte {
	all := slices.Concat(rest...)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(all))), all...)
}

func written(t testing.TB, batch api.BlockBatch) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := writeBatch(bufio.NewWriter(&out), batch); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// Batches arrive intact, whatever their block sizes.
func TestBatches(t *testing.T) {
	name := testCid(t)
	for _, sent := range []api.BlockBatch{{}, {End: true}, {Blocks: []api.Block{{Cid: name, Data: []byte{}}}},
		{Blocks: []api.Block{{Cid: name, Data: []byte("x")}, {Cid: empty, Data: []byte{}}, {Cid: name, Data: make([]byte, 2<<20)}}, End: true}} {
		got, err := readBatch(t.Context(), bytes.NewReader(written(t, sent)), make(chan struct{}, 1))
		if err != nil || !reflect.DeepEqual(got, sent) {
			t.Errorf("%d blocks: got %d, %v", len(sent.Blocks), len(got.Blocks), err)
		}
	}
}

// hostileBatches returns malformed batches.
func hostileBatches(t testing.TB) map[string][]byte {
	name := testCid(t).Bytes()
	size := func(n uint64) []byte { return binary.AppendUvarint(nil, n) }
	honest := written(t, api.BlockBatch{Blocks: []api.Block{{Cid: testCid(t), Data: []byte("x")}}})
	return map[string][]byte{
		"a head of 2 GiB":               {0x7f, 0xff, 0xff, 0xff},
		"no head":                       header(),
		"half a length":                 {0, 0},
		"half a head":                   header(make([]byte, 100))[:50],
		"a block of 2^63 bytes":         header([]byte{0}, size(1<<63), name),
		"a size without an end":         header([]byte{0}, bytes.Repeat([]byte{0xff}, 20)),
		"many blocks of 2 MiB":          header([]byte{0}, bytes.Repeat(slices.Concat(size(2<<20), name), 2)),
		"a CID that is none":            header([]byte{0}, size(1), []byte("none")),
		"no CID":                        header([]byte{0}, size(1)),
		"a block that ends early":       append(header([]byte{0}, size(100), name), "x"...),
		"nonsense after an honest one":  append(slices.Clone(honest), header([]byte{0}, []byte("none"))...),
		"what is said over rpc instead": encoded(t, api.BlockBatch{End: true}),
	}
}

// A peer survives malformed batches, stores nothing from them, and serves the next stream.
func TestHostileBatches(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	if _, err := Serve(callee, stubServices(), func(peer.ID) Role { return Learner }); err != nil {
		t.Fatal(err)
	}
	for name, message := range hostileBatches(t) {
		from, refused := bytes.NewReader(message), false
		for from.Len() > 0 && !refused {
			_, err := readBatch(t.Context(), from, make(chan struct{}, 1))
			refused = err != nil
		}
		if !refused {
			t.Errorf("%s: taken for whole", name)
		}
		if frame := send(t, caller, callee.ID(), api.BlocksProtocol, message); strings.Contains(string(frame), "Err\":{") {
			t.Errorf("%s: reached the node: %s", name, frame)
		}
		s := NewClient(NewTransport(caller)).OpenBlocks(t.Context(), callee.ID())
		if err := s.Close(); err != nil {
			t.Fatalf("%s: the next add fails: %v", name, err)
		}
	}
}

// If a peer refuses a stream early, the sender reports that refusal, not the write error.
func TestRefusedWhileSending(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	callee.SetStreamHandler(api.BlocksProtocol, func(s network.Stream) {
		_, _ = s.Read(make([]byte, 1)) // the caller is sending
		if err := writeMessage(s, Reply[uint64]{Err: api.Errorf(api.CodeForbidden, "no")}, maxReply); err != nil {
			t.Error(err)
		}
		_ = s.CloseWrite()
	})
	batches, replies := make(chan api.BlockBatch, 1), make(chan Reply[uint64], 1)
	batches <- api.BlockBatch{Blocks: []api.Block{{Cid: testCid(t), Data: make([]byte, 64<<20)}}}
	if err := NewTransport(caller).Stream(t.Context(), callee.ID(), serviceNode, "PutBlocks", batches, replies); err != nil {
		t.Errorf("the stream failed: %v", err)
	}
	if reply := <-replies; reply.Err == nil || reply.Err.Code != api.CodeForbidden {
		t.Errorf("answered with %+v", reply)
	}
}

func FuzzBatch(f *testing.F) {
	for _, message := range hostileBatches(f) {
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		batch, err := readBatch(t.Context(), bytes.NewReader(message), make(chan struct{}, 1))
		if err != nil {
			return
		}
		again, err := readBatch(t.Context(), bytes.NewReader(written(t, batch)), make(chan struct{}, 1))
		if err != nil || !reflect.DeepEqual(again, batch) {
			t.Errorf("%+v is read again as %+v, %v", batch, again, err)
		}
	})
}

// slowDisk blocks writes until free is closed.
type slowDisk struct {
	stubHandler
	begun chan struct{} // receives for each batch
	free  chan struct{}
}

func (d slowDisk) PutBlocks(ctx context.Context, _ []api.Block) error {
	select {
	case d.begun <- struct{}{}:
	default:
	}
	select {
	case <-d.free:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A member's unstored batches are limited, and aborted adds release their slots.
func TestBacklog(t *testing.T) {
	const adds = maxUnstored / window
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	disk := slowDisk{begun: make(chan struct{}, adds), free: make(chan struct{})}
	c := &blockServer{host: &guardedHost{Host: callee, isMember: func(peer.ID) bool { return true }, slots: map[peer.ID]chan struct{}{}},
		roleOf: func(peer.ID) Role { return Voter }, node: &nodeService{handler: disk}}
	c.register()
	client, places := NewClient(NewTransport(caller)), c.backlogOf(caller.ID()).all
	taken := func(want int) {
		t.Helper()
		for limit := time.Now().Add(time.Minute); len(places) != want; time.Sleep(time.Millisecond) { // there is no event to wait for
			if time.Now().After(limit) {
				t.Fatalf("%d batches wait, want %d", len(places), want)
			}
		}
	}
	begin := func(ctx context.Context) *BlockStream {
		t.Helper()
		s := client.OpenBlocks(ctx, callee.ID())
		for range window {
			if err := s.Put([]api.Block{{Cid: testCid(t)}}); err != nil {
				t.Fatal(err)
			}
		}
		return s
	}
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	streams := []*BlockStream{begin(ctx)}
	for len(streams) < adds {
		streams = append(streams, begin(t.Context()))
	}
	for range adds {
		<-disk.begun
	}
	taken(maxUnstored)
	late := begin(t.Context())
	giveUp()
	<-disk.begun // the late stream got the freed slots
	streams[0].Abort()
	close(disk.free)
	for _, s := range append(streams[1:], late) {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	taken(0)
}
