package rpc

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// blockSource has some blocks and may fail after sending them.
type blockSource struct {
	stubHandler
	has []api.Block
	err error
}

func (l blockSource) Blocks(_ context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		for _, b := range l.has {
			if slices.Contains(wanted, b.Cid) && !yield(api.Block{Cid: b.Cid, Data: slices.Clone(b.Data)}, nil) {
				return
			}
		}
		if l.err != nil {
			yield(api.Block{}, l.err)
		}
	}
}

// Blocks of all sizes arrive intact, missing ones are skipped, and an error follows with its code.
func TestGetBlocks(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	name := testCid(t)
	node := &blockSource{has: []api.Block{{Cid: empty, Data: []byte{}}, {Cid: name, Data: make([]byte, 5<<20)}}}
	services := stubServices()
	services.Node = node
	if _, err := Serve(callee, services, func(peer.ID) Role { return Learner }); err != nil {
		t.Fatal(err)
	}
	c := NewClient(NewTransport(caller))
	for _, failure := range []error{nil, api.Errorf(api.CodeNoSpace, "a reason")} {
		node.err = failure
		for _, wanted := range [][]api.Cid{{}, {empty}, {name, empty}, slices.Repeat([]api.Cid{empty}, maxWanted)} {
			var got []api.Block
			var ended error
			for b, err := range c.Blocks(t.Context(), callee.ID(), wanted) {
				if err != nil {
					ended = err
					break
				}
				got = append(got, b)
			}
			want := 0
			for _, b := range node.has {
				if slices.Contains(wanted, b.Cid) {
					want++
				}
			}
			if len(got) != want || api.CodeOf(ended) != api.CodeOf(failure) {
				t.Errorf("%d asked for: %d came, %v", len(wanted), len(got), ended)
			}
			for i, b := range got {
				if len(b.Data) != 0 && len(b.Data) != 5<<20 || b.Cid == name != (len(b.Data) > 0) {
					t.Errorf("block %d has %d bytes", i, len(b.Data))
				}
			}
		}
	}
}

// Malformed requests and replies only end their stream.
func TestMalformedGetBlocks(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	callee.Peerstore().AddAddrs(caller.ID(), caller.Addrs(), time.Hour)
	if _, err := Serve(callee, stubServices(), func(peer.ID) Role { return Learner }); err != nil {
		t.Fatal(err)
	}
	for name, message := range hostileBatches(t) {
		if frame := send(t, caller, callee.ID(), api.LendProtocol, message); len(frame) > 0 {
			t.Errorf("%s: answered with %q", name, frame)
		}
		caller.SetStreamHandler(api.LendProtocol, func(s network.Stream) {
			_, _ = s.Read(make([]byte, 100))
			_, _ = s.Write(message)
			_ = s.Close()
		})
		whole := true
		for _, err := range NewClient(NewTransport(callee)).Blocks(t.Context(), caller.ID(), []api.Cid{empty}) {
			whole = err == nil
		}
		if whole {
			t.Errorf("%s: taken for an answer", name)
		}
	}
}

// On a slow link, one block may take longer than the idle timeout.
func TestSlowBlock(t *testing.T) {
	var wire bytes.Buffer
	if err := writeBlockFrame(bufio.NewWriter(&wire), Frame[api.Block]{Items: []api.Block{{Cid: empty, Data: make([]byte, 100)}}, End: true}); err != nil {
		t.Fatal(err)
	}
	told := 0
	long := time.Now().Add(-time.Hour)
	slow := &progressReader{Reader: &wire, last: long}
	slow.notify = func() error { told++; return nil }
	frame, err := readBlockFrame(t.Context(), readerFunc(func(p []byte) (int, error) {
		slow.last = long
		return slow.Read(p[:min(len(p), 10)])
	}), nil)
	if err != nil || !frame.End || len(frame.Items) != 1 || told < 10 {
		t.Errorf("got %d blocks, %v; told %d times that bytes came", len(frame.Items), err, told)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func FuzzAnswer(f *testing.F) {
	for _, message := range hostileBatches(f) {
		f.Add(message)
	}
	f.Add(binary.BigEndian.AppendUint32(nil, 1))
	f.Fuzz(func(t *testing.T, message []byte) {
		from := bytes.NewReader(message)
		for {
			frame, err := readBlockFrame(t.Context(), from, make(chan struct{}, 1))
			if err != nil || frame.End {
				return
			}
			if from.Len() == 0 {
				if _, err := readBlockFrame(t.Context(), from, make(chan struct{}, 1)); err == nil || err != io.EOF {
					t.Errorf("the end of a broken answer is %v", err)
				}
				return
			}
		}
	})
}
