package rpc

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// leading is the operation.Consensus of a leader.
type leading struct{ operation.Consensus }

func (leading) Leads() error                                { return nil }
func (leading) AllowsVersion(context.Context, uint32) error { return nil }
func (leading) Applied() uint64                             { return 7 }

func (leading) Certain(_ context.Context, refusal error) error { return refusal }

func TestOperate(t *testing.T) {
	from, to := newHost(t), newHost(t)
	from.Peerstore().AddAddrs(to.ID(), to.Addrs(), time.Hour)
	echo := func(ctx context.Context, in string) (string, error) {
		return strings.Join([]string{in, api.CallerOf(ctx).User, operation.RequestID(ctx)}, " "), nil
	}
	services, served, called := stubServices(), make(chan string, 1), ""
	services.Operations = operation.NewRegistry(leading{}, nil)
	services.Operations.Register(
		operation.Op[string, string]{Name: "Test.Echo", Roles: operation.Members, Scope: api.ScopeRead}.Bind(echo),
		operation.Op[string, string]{Name: "Test.Voters", Roles: operation.Voters, Scope: api.ScopeRead}.Bind(echo))
	services.Events = Events{Serves: func() {}, Served: func(method string, _ bool, _ time.Duration) { served <- method },
		Calls: func() {}, Called: func(method string, _ api.Code, _ time.Duration) { called = method }}
	if _, err := Serve(to, services, func(peer.ID) Role { return Learner }); err != nil {
		t.Fatal(err)
	}
	c := NewClient(Observed(NewTransport(from), services.Events))
	for _, test := range []struct {
		name, label string
		code        api.Code
	}{{"Test.Echo", "Test.Echo", ""}, {"Test.Voters", "Test.Voters", api.CodeForbidden}, {"Test.Newer", "Operations.Call", api.CodeUnsupported}} {
		var out string
		index, err := c.Operate(t.Context(), to.ID(), operation.Header{Name: test.name, By: api.Caller{User: "ann"}, RequestID: "r1"}, "hello", &out)
		if codeOf(err) != test.code || err == nil && (out != "hello ann r1" || index != 7) || errors.Is(err, operation.ErrUnknown) != (test.code == api.CodeUnsupported) {
			t.Errorf("%s: %q at index %d, %v", test.name, out, index, err)
		}
		if label := <-served; label != test.label || called != test.name {
			t.Errorf("%s is counted as %s by the leader, and as %s by the follower", test.name, label, called)
		}
	}
}

// An older leader refuses the call before it reads the request.
func TestOperateOnOlderLeader(t *testing.T) {
	from, to := newHost(t), newHost(t)
	from.Peerstore().AddAddrs(to.ID(), to.Addrs(), time.Hour)
	rpc.NewServer(to, api.RPCProtocol)
	c := NewClient(NewTransport(from))
	for _, size := range []int{0, 8 << 10, 200 << 10} {
		for range 20 {
			_, err := c.Operate(t.Context(), to.ID(), operation.Header{Name: "Test.Echo"}, make([]byte, size), new(string))
			if !errors.Is(err, operation.ErrUnknown) {
				t.Fatalf("%d bytes: %v", size, err)
			}
		}
	}
}

func TestNestedMessagesAreLimited(t *testing.T) {
	var into any
	if deep := append(bytes.Repeat([]byte{0x91}, 40), 1); decodeWithin(requestLimits, deep, &into) == nil {
		t.Error("40 nested arrays were decoded")
	}
}
