package rpc

import (
	"context"
	"fmt"
	"iter"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// stubHandler implements every service with empty replies.
type stubHandler struct{}

func (stubHandler) Pin(context.Context, api.PinRequest) (api.PinResult, error) {
	return api.PinResult{}, nil
}
func (stubHandler) Unpin(context.Context, api.UnpinRequest) (api.PinResult, error) {
	return api.PinResult{}, nil
}
func (stubHandler) Bulk(context.Context, []api.BulkLine) ([]api.BulkResult, error) { return nil, nil }
func (stubHandler) Allocate(context.Context, peer.ID, api.PinOptions) (api.Placement, error) {
	return api.Placement{}, nil
}
func (stubHandler) Manage(context.Context, api.ManageRequest) (api.ManageResult, error) {
	return api.ManageResult{}, nil
}
func (stubHandler) ConfirmUnpins(context.Context, string) (api.UnpinsConfirmed, error) {
	return api.UnpinsConfirmed{}, nil
}
func (stubHandler) Decline(context.Context, api.DeclineRequest) error   { return nil }
func (stubHandler) ReadIndex(context.Context) (uint64, error)           { return 0, nil }
func (stubHandler) RemovePeer(context.Context, api.RemoveRequest) error { return nil }
func (stubHandler) SetRole(context.Context, api.RoleRequest) error      { return nil }
func (stubHandler) TransferLeadership(context.Context, peer.ID) error   { return nil }
func (stubHandler) Drain(context.Context, api.DrainRequest) (api.Drain, error) {
	return api.Drain{}, nil
}
func (stubHandler) Repair(context.Context) (api.Repair, error) { return api.Repair{}, nil }
func (stubHandler) Maintain(context.Context, api.MaintenanceRequest) ([]api.Maintenance, error) {
	return nil, nil
}
func (stubHandler) Policy(context.Context, api.PolicyRequest) (api.PolicyChange, error) {
	return api.PolicyChange{}, nil
}
func (stubHandler) Rebalance(context.Context, api.RebalanceRequest) (api.Rebalance, error) {
	return api.Rebalance{}, nil
}
func (stubHandler) CreateToken(context.Context, api.TokenRequest) error { return nil }
func (stubHandler) PutMember(context.Context, api.Member) error         { return nil }
func (stubHandler) LocalID(context.Context) (api.ID, error)             { return api.ID{}, nil }
func (stubHandler) IsMember(context.Context, peer.ID) (bool, error)     { return false, nil }
func (stubHandler) Whereabouts(_ context.Context, id peer.ID) (api.Member, error) {
	return api.Member{ID: id}, nil
}
func (stubHandler) LocalRepoStat(context.Context) (api.RepoStat, error) { return api.RepoStat{}, nil }
func (stubHandler) Connected(context.Context) ([]peer.ID, error)        { return nil, nil }
func (stubHandler) Blocks(context.Context, []api.Cid) iter.Seq2[api.Block, error] {
	return func(func(api.Block, error) bool) {}
}
func (stubHandler) PutBlocks(context.Context, []api.Block) error { return nil }
func (stubHandler) Sync(context.Context) error                   { return nil }
func (stubHandler) Lease(context.Context) (func(), error)        { return func() {}, nil }
func (stubHandler) Standing(context.Context, peer.ID) (api.Standing, error) {
	return api.Standing{}, nil
}
func (stubHandler) Join(context.Context, api.JoinRequest) (api.JoinReply, error) {
	return api.JoinReply{}, nil
}
func (stubHandler) CollectGarbage(context.Context, func(api.RepoGCKey)) error { return nil }
func (stubHandler) Receive(context.Context, peer.ID, api.PeerReport) (api.Digest, error) {
	return api.Digest{}, nil
}
func (stubHandler) LocalStatus(context.Context, api.Cid) (api.PinInfo, error) {
	return api.PinInfo{}, nil
}
func (stubHandler) LocalRecover(context.Context, api.Cid) (api.PinInfo, error) {
	return api.PinInfo{}, nil
}
func (stubHandler) LocalStatusAll(context.Context, api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(func(api.PinInfo, error) bool) {}
}
func (stubHandler) LocalRecoverAll(context.Context) iter.Seq2[api.PinInfo, error] {
	return func(func(api.PinInfo, error) bool) {}
}

func (stubHandler) LocalBelow(context.Context, api.BelowQuery) iter.Seq2[api.Below, error] {
	return func(func(api.Below, error) bool) {}
}

func (stubHandler) LocalScrub(context.Context, api.ScrubRequest) (api.Scrub, error) {
	return api.Scrub{}, nil
}

func (stubHandler) LocalProve(context.Context, api.Challenge) (api.ChallengeAnswer, error) {
	return api.ChallengeAnswer{}, nil
}

func (stubHandler) Do(context.Context, api.FollowRequest) (api.FollowResult, error) {
	return api.FollowResult{}, nil
}

func (stubHandler) AdoptName(context.Context, api.NameAdoption) (api.OwnedName, error) {
	return api.OwnedName{}, nil
}

type stubReuse struct{}

func (stubReuse) Confirm(context.Context, reuse.PinRevision) (bool, error) { return false, nil }

func (stubReuse) Copy(context.Context, reuse.CopyRequest) ([]bool, error) { return nil, nil }

func (stubReuse) Has(context.Context, []api.Cid) ([]bool, error)                 { return nil, nil }
func (stubReuse) Keep(context.Context, writeowner.ID, []api.Cid) ([]bool, error) { return nil, nil }
func (stubReuse) Survey(context.Context, reuse.Survey) iter.Seq2[reuse.Finding, error] {
	return func(func(reuse.Finding, error) bool) {}
}

func stubServices() Services {
	return Services{Cluster: stubHandler{}, Joiner: stubHandler{}, Tracker: stubHandler{}, Monitor: stubHandler{}, Node: stubHandler{}, Follows: stubHandler{},
		Reuse:    stubReuse{},
		Receiver: func(api.Cid) peer.ID { return "" },
		Disks:    func(context.Context, api.DiskRequest) ([]api.Disk, error) { return nil, nil },
		Reads:    &fakeReads{}, Relay: fakeRelay{}, Workers: func() api.PeerWorkers { return api.PeerWorkers{Peer: "\x00\x01a"} }}
}

// Every method, called over a real connection in every role, is allowed or refused as accessRules says.
func TestAccess(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	var role atomic.Int32
	if _, err := Serve(callee, stubServices(), func(peer.ID) Role { return Role(role.Load()) }); err != nil {
		t.Fatal(err)
	}
	transport := NewTransport(caller)
	open := map[Role]int{}
	seen := 0
	for name, object := range stubServices().objects(&nodeService{}, nil) {
		typ := reflect.TypeOf(object)
		for i := range typ.NumMethod() {
			method := typ.Method(i)
			seen++
			if _, known := accessRules[name+"."+method.Name]; !known {
				t.Errorf("the table does not know %s.%s", name, method.Name)
			}
			for _, as := range []Role{Stranger, Learner, Voter, Leader} {
				role.Store(int32(as))
				err := callAnything(t, transport, callee.ID(), name, method)
				allowed := err == nil
				if err != nil && api.CodeOf(err) != api.CodeForbidden {
					t.Errorf("%s.%s as %d: %v", name, method.Name, as, err)
				}
				if want := as != Stranger || name == serviceJoiner; allowed != want {
					t.Errorf("%s.%s as %d: %v", name, method.Name, as, err)
				}
				if allowed {
					open[as]++
				}
			}
		}
	}
	if seen != len(accessRules) || open[Stranger] != 2 || open[Learner] != seen || open[Leader] != seen {
		t.Errorf("%d methods, %d in the table, open to %v", seen, len(accessRules), open)
	}
}

// callAnything calls a method with a minimal request about the caller.
func callAnything(t *testing.T, transport Transport, to peer.ID, service string, method reflect.Method) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	in, out := method.Type.In(2), method.Type.In(3)
	self := transport.(*libp2pTransport).host.ID()
	if in.Kind() != reflect.Chan {
		argument := reflect.New(in).Elem()
		if in == reflect.TypeFor[peer.ID]() {
			argument.Set(reflect.ValueOf(self))
		}
		for _, field := range []string{"ID", "Peer"} {
			if in.Kind() == reflect.Struct && argument.FieldByName(field).IsValid() {
				argument.FieldByName(field).Set(reflect.ValueOf(self))
			}
		}
		if join, ok := argument.Interface().(api.JoinRequest); ok {
			join.Member.ID = self
			argument.Set(reflect.ValueOf(join))
		}
		reply := reflect.New(out.Elem())
		if err := transport.Call(ctx, to, service, method.Name, argument.Interface(), reply.Interface()); err != nil {
			return err
		}
		if refused := reply.Elem().FieldByName("Err").Interface().(*api.Error); refused != nil {
			return refused
		}
		return nil
	}
	requests := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, in.Elem()), 1)
	request := reflect.New(in.Elem()).Elem()
	if batch, ok := request.Interface().(api.BlockBatch); ok {
		batch.End = true
		request.Set(reflect.ValueOf(batch))
	}
	requests.Send(request)
	requests.Close()
	replies := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, out.Elem()), 100)
	if err := transport.Stream(ctx, to, service, method.Name, requests.Interface(), replies.Interface()); err != nil {
		return err
	}
	if acknowledged, ok := replies.Interface().(chan Reply[uint64]); ok {
		if reply := <-acknowledged; reply.Err != nil {
			return reply.Err
		}
	}
	if lent, ok := replies.Interface().(chan Frame[api.Block]); ok {
		if frame := <-lent; frame.Err != nil {
			return frame.Err
		}
	}
	return nil
}

// selfOnly methods reject requests about another peer, even from the leader.
func TestSelfOnlyMethods(t *testing.T) {
	for _, as := range []Role{Learner, Voter, Leader} {
		caller, callee := newHost(t), newHost(t)
		caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
		if _, err := Serve(callee, stubServices(), func(peer.ID) Role { return as }); err != nil {
			t.Fatal(err)
		}
		c, to := NewClient(NewTransport(caller)), callee.ID()
		for event, tell := range map[string]func(about peer.ID) error{
			"PutMember": func(about peer.ID) error { return c.PutMember(t.Context(), to, api.Member{ID: about}) },
			"Decline":   func(about peer.ID) error { return c.Decline(t.Context(), to, api.DeclineRequest{Peer: about}) },
			"Report": func(about peer.ID) error {
				_, err := c.Report(t.Context(), to, api.PeerReport{Peer: about})
				return err
			},
			"AskToJoin": func(about peer.ID) error {
				_, err := c.AskToJoin(t.Context(), to, api.JoinRequest{Member: api.Member{ID: about}})
				return err
			},
		} {
			if err := tell(caller.ID()); err != nil {
				t.Errorf("%s of itself: %v", event, err)
			}
			if err := tell(callee.ID()); api.CodeOf(err) != api.CodeForbidden {
				t.Errorf("%s of another: %v", event, fmt.Sprint(err))
			}
		}
	}
}

func (stubHandler) LocalRepoGC(context.Context) (api.RepoGC, error) { return api.RepoGC{}, nil }
