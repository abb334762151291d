package restapi_test

import (
	"context"
	"iter"
	"mime/multipart"
	"reflect"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// The IPFS nodes of the peers.
var (
	nodeA = must(api.DecodePeer("12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X"))
	nodeB = must(api.DecodePeer("12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo"))
)

// answering returns a service whose methods all return err, or else a minimal value or one-item list.
func answering(err error) *fake.Service {
	service := &fake.Service{}
	results := func(typ reflect.Type) []reflect.Value {
		var out []reflect.Value
		for i := range typ.NumOut() {
			result := minimalValue(typ.Out(i))
			if typ.Out(i) == reflect.TypeFor[error]() && err != nil {
				result.Set(reflect.ValueOf(err))
			}
			if typ.Out(i).Kind() == reflect.Func { // a list
				result.Set(reflect.MakeFunc(typ.Out(i), func(args []reflect.Value) []reflect.Value {
					item := minimalValue(args[0].Type().In(0))
					if args[0].Type().NumIn() == 2 {
						failed := reflect.New(reflect.TypeFor[error]()).Elem()
						if err != nil {
							failed.Set(reflect.ValueOf(err))
						}
						args[0].Call([]reflect.Value{item, failed})
					}
					return nil
				}))
			}
			out = append(out, result)
		}
		return out
	}
	fields := reflect.ValueOf(service).Elem()
	for _, field := range reflect.VisibleFields(fields.Type()) {
		if f := fields.FieldByIndex(field.Index); f.Kind() == reflect.Func {
			f.Set(reflect.MakeFunc(f.Type(), func([]reflect.Value) []reflect.Value { return results(f.Type()) }))
		}
	}
	return service
}

// minimalValue returns a zero value, except that CIDs are set and maps are non-nil.
func minimalValue(typ reflect.Type) reflect.Value {
	out := reflect.New(typ).Elem()
	if typ.Kind() == reflect.Map {
		out.Set(reflect.MakeMap(typ))
	}
	if typ.Kind() != reflect.Struct {
		return out
	}
	for i := range typ.NumField() {
		switch field := out.Field(i); {
		case !field.CanSet():
		case typ.Field(i).Name == "Cid" && field.Type() == reflect.TypeFor[api.Cid]():
			field.Set(reflect.ValueOf(cidA))
		default:
			field.Set(minimalValue(field.Type()))
		}
	}
	return out
}

// exampleService returns a service with realistic responses.
func exampleService() *fake.Service {
	pin := api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, Name: "docs", Mode: api.ModeRecursive, Metadata: map[string]string{"project": "a"}},
		Cid: cidA, Type: api.TypeData, Allocations: []peer.ID{peerA, peerB}, Timestamp: then, Revision: 12}
	status := pin.GlobalInfo()
	status.PeerMap = map[string]api.PinInfoShort{peerA.String(): {PeerName: "a", IPFS: peerA, IPFSAddresses: []multiaddr.Multiaddr{addrA}, Status: api.StatusPinned, Timestamp: then, Blocks: 3, Bytes: 4096},
		peerB.String(): {PeerName: "b", Status: api.StatusPinError, Timestamp: then, Error: "no node that has the content was found", ErrorCode: api.CodeUnavailable, Reason: api.ReasonNoProviders, AttemptCount: 2, NextAttempt: &then}}
	id := api.ID{ID: peerA, ClusterPeers: []peer.ID{peerA, peerB}, Version: "0.1.0", RPCProtocolVersion: api.RPCProtocol, Addresses: []multiaddr.Multiaddr{addrA},
		IPFS: api.IPFSID{ID: peerB, Addresses: []multiaddr.Multiaddr{addrA}}, PeerName: "a", Role: "leader", State: api.PeerUp, Lag: &api.Lag{}}
	result := api.PinResult{Pin: pin, Index: 12}
	left, planned, seconds := uint64(120), uint64(680), 10.0
	return &fake.Service{
		Tenancy: exampleTenancy(),
		Copies: fake.Copies{
			OnRepair: func() (api.Repair, error) {
				return api.Repair{Leader: peerA, LeaderName: "a", PinsPerSecond: 1000, QueuedPins: 7, Sources: []api.RepairSource{
					{Reason: api.RepairLost, PinsLeft: &left, BytesLeft: &left, UnderWay: 1, PinsMoved: 30, BytesMoved: 4096, PinsPerSecond: 12, SecondsLeft: &seconds,
						Blocked: []string{"b is down: pins that still have their minimum replicas wait another 9m0s in case it returns"}}}}, nil
			},
			OnMaintain: func(api.MaintenanceRequest) ([]api.Maintenance, error) {
				return []api.Maintenance{{Peer: peerB, PeerName: "b", On: true, Since: then, Until: then.Add(time.Hour)}}, nil
			},
			OnPolicy: func(r api.PolicyRequest) (api.PolicyChange, error) {
				out := api.PolicyChange{Policy: api.Policy{ReplicationFactorMin: 2, ReplicationFactorMax: 3, SpreadBy: []string{"zone"}}, Pins: 1000, Checked: 1000, Changed: 900}
				if r.Diff {
					out.Asked = []api.PolicyAsked{{ReplicationFactorMin: 1, ReplicationFactorMax: 1, Pins: 100}}
					out.Peers = []api.PolicyPeer{{Peer: peerA, PeerName: "a", Gets: 900, GetBytes: 4096}}
				} else {
					out.Running, out.Since = true, &then
				}
				return out, nil
			},
			OnRebalance: func(r api.RebalanceRequest) (api.Rebalance, error) {
				out := api.Rebalance{Running: true, Since: &then, PinsToMove: &left, BytesToMove: &left, Peers: []api.PeerLevel{{Peer: peerA, PeerName: "a", UsedBytes: 800, CapacityBytes: 1000}}}
				if r.Plan {
					out.Running, out.Since, out.Peers[0].PlannedBytes = false, nil, &planned
				}
				return out, nil
			},
			OnScrub: func(api.ScrubRequest) ([]api.Scrub, error) {
				held := api.Amount{Pins: 120, Blocks: 4000, Bytes: 1 << 30}
				return []api.Scrub{{Peer: peerA, PeerName: "a", State: api.ScrubRunning, Began: &then, Read: api.Amount{Pins: 30, Blocks: 1000, Bytes: 1 << 28}, Held: held, PinsLost: 1, SecondsLeft: &seconds,
					Last: &api.ScrubResult{Began: then.Add(-720 * time.Hour), Ended: then.Add(-100 * time.Hour), Read: held}}}, nil
			},
			OnProve: func(in api.Challenge) (api.Proof, error) {
				return api.Proof{Cid: in.Cid, Mode: api.ModeRecursive, Nonce: "JBSWY3DPEHPK3PXPJBSWY3DPEH", Blocks: []api.ProofBlock{{Cid: in.Cid, Data: []byte("hello")}},
					Peers: []api.PeerProof{{Peer: peerA, PeerName: "a", Statement: []byte("signed")}, {Peer: peerB, PeerName: "b", Error: "the peer is down"}}}, nil
			},
			OnSizes: func(api.PinFilter) iter.Seq2[api.SizedPin, error] {
				return fake.Yields(nil, api.SizedPin{Pin: pin, Blocks: &left, Bytes: &planned})
			},
			OnUsage: func(api.PinFilter) (api.Usage, error) {
				one := api.Amount{Pins: 120, Blocks: 4000, Bytes: 1 << 30}
				return api.Usage{Content: one, Copies: one.Plus(one), Note: api.SizeNote, Peers: []api.PeerUsage{{Peer: peerA, PeerName: "a", Copies: one, RepoBytes: &planned}, {Peer: peerB, PeerName: "b", Copies: one}}}, nil
			},
		},
		Release:     api.Version{Version: "0.1.0"},
		OnID:        func() (api.ID, error) { return id, nil },
		OnPeers:     func() iter.Seq2[api.ID, error] { return fake.Yields(nil, id) },
		OnReadiness: func() api.Readiness { return api.NotReady() },
		OnAlerts: func() []api.Alert {
			return []api.Alert{{Name: api.AlertPing, Peer: peerB, PeerName: "b", Expire: then.UnixNano(), TriggeredAt: then, Message: "the peer is down: " + api.AbsenceStopped.Text()}}
		},
		OnRemovePeer: func(api.RemoveRequest) error { return nil }, OnSetRole: func(api.RoleRequest) error { return nil },
		OnTransferLeadership: func(peer.ID) error { return nil },
		OnDrain: func(r api.DrainRequest) (api.Drain, error) {
			return api.Drain{Peer: r.Peer, Draining: true, PinsLeft: 12}, nil
		},
		OnRepoGC: func(bool) iter.Seq2[api.RepoGCStep, error] {
			return api.GlobalRepoGC{PeerMap: map[string]api.RepoGC{peerA.String(): {Peer: peerA, PeerName: "a", Keys: []api.RepoGCKey{{Key: cidB}}}}}.Steps()
		},
		Brought: fake.Brought{
			OnNodePins: func() iter.Seq2[api.NodePin, error] {
				return fake.Yields(nil, api.NodePin{Cid: cidA, Mode: api.ModeRecursive, Name: "docs"})
			},
			OnRemoveNodePin: func(api.Cid) error { return nil },
			OnHandOver:      func() (api.Handover, error) { return api.Handover{Taken: 12}, nil },
		},
		OnPin: func(api.PinRequest) (api.PinResult, error) { return result, nil }, OnUnpin: func(api.UnpinRequest) (api.PinResult, error) { return result, nil },
		OnBulk: func(lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult] {
			return func(yield func(api.BulkResult) bool) {
				for line := range lines {
					if !yield(api.BulkResult{Line: line.Line, Cid: line.Cid, Pin: pin, Index: 12}) {
						return
					}
				}
			}
		},
		OnConfirmUnpins: func(string) (api.UnpinsConfirmed, error) {
			return api.UnpinsConfirmed{User: "backup", From: "10.0.0.7", Until: then}, nil
		},
		OnPreviewUnpins: func(lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
			return func(yield func(api.UnpinPreview) bool) {
				for line := range lines {
					if last := true; !yield(api.UnpinPreview{Line: line.Line, Cid: line.Cid, Pin: pin, LastCopy: &last}) {
						return
					}
				}
			}
		},
		OnConnectGraph: func() (api.ConnectGraph, error) {
			a, b := peerA.String(), peerB.String()
			return api.ConnectGraph{ClusterID: a, PeerNames: map[string]string{a: "a", b: "b"}, NodeLinks: map[string][]peer.ID{nodeA.String(): {nodeB}, nodeB.String(): {nodeA}},
				PeerLinks: map[string][]peer.ID{a: {peerB}, b: {peerA}}, Trusted: map[string]bool{a: true, b: true}, NodesOfPeers: map[string]peer.ID{a: nodeA, b: nodeB}}, nil
		},
		OnMetricNames: func() []string { return []string{"freespace", "numpin", "ping", "pinqueue", "reposize", "tag:zone"} },
		OnMetrics: func(name string) ([]api.Metric, error) {
			return []api.Metric{{Name: name, Peer: peerA, Value: "10000000000", Weight: 10_000_000_000, Valid: true, Expire: then.Add(8 * time.Second).UnixNano(), ReceivedAt: then.UnixNano()}}, nil
		},
		OnBandwidth: func() map[string]api.Bandwidth {
			return map[string]api.Bandwidth{api.RPCProtocol: {TotalIn: 4096, TotalOut: 8192, RateIn: 12.5, RateOut: 25}}
		},
		OnResolve:     func(api.Path) (api.Cid, error) { return cidA, nil },
		OnAllocation:  func(api.Cid) (api.Pin, error) { return pin, nil },
		OnAllocations: func(api.PinFilter) iter.Seq2[api.Pin, error] { return fake.Yields(nil, pin) },
		OnChanges: func(_ context.Context, _ uint64, _ bool) iter.Seq2[api.PinChange, error] {
			return fake.Yields(nil, api.PinChange{Index: 12, Cid: cidA, Pin: &pin}, api.PinChange{Index: 13, Cid: cidB, Removed: true})
		},
		OnExplain: func(api.Cid) (api.Explanation, error) {
			return api.Explanation{Pin: pin, Summary: "1 of its 2 holders has every block", Peers: []api.PeerReason{
				{Peer: peerA, PeerName: "a", Tags: map[string]string{"zone": "eu-1"}, Allocated: true, Chosen: true, Score: 100, Why: "kept: it was chosen before, and is up", Does: "has every block", Status: status.PeerMap[peerA.String()]}},
				Former: []api.FormerHolder{{Peer: peerB, PeerName: "b", Until: time.Date(2026, 11, 20, 23, 35, 21, 0, time.UTC), Reason: api.RepairDrain}}}, nil
		},
		OnStatus:     func(api.Cid, bool) (api.GlobalPinInfo, error) { return status, nil },
		OnStatusAll:  func(api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] { return fake.Yields(nil, status) },
		OnRecover:    func(api.Cid, bool) (api.GlobalPinInfo, error) { return status, nil },
		OnRecoverAll: func(bool) iter.Seq2[api.GlobalPinInfo, error] { return fake.Yields(nil, status) },
		OnAdd: func(_ *multipart.Reader, _ api.AddParams, emit func(api.AddedOutput) error) error {
			return emit(api.AddedOutput{Name: "hello.txt", Cid: cidB, Size: 13, Allocations: []peer.ID{peerA}})
		},
	}
}

// exampleTenancy returns realistic responses for the management routes.
func exampleTenancy() fake.Tenancy {
	acme := api.Namespace{Name: "acme", Created: then, Quota: api.Quota{MaxBytes: 10 << 30, MaxPending: 100},
		Usage: api.NamespaceUsage{Pins: 1, Bytes: 4096}}
	token := api.Token{ID: "3f9a1c0b7d2e4856", Name: "ci", Namespace: acme.Name, Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd),
		Created: then, Creator: "user:ann"}
	write := func(string, api.NamespaceChange) (api.Namespace, error) { return acme, nil }
	return fake.Tenancy{
		OnCreateNamespace: write,
		OnUpdateNamespace: write,
		OnRemoveNamespace: func(string, bool) error { return nil },
		OnNamespace:       func(string) (api.Namespace, error) { return acme, nil },
		OnNamespaces:      func() ([]api.Namespace, error) { return []api.Namespace{acme}, nil },
		OnCreateToken: func(api.Token) (api.Token, error) {
			created := token
			created.Secret = api.TokenPrefix + token.ID + "_SECRET"
			return created, nil
		},
		OnTokens: func(string) iter.Seq2[api.Token, error] {
			return func(yield func(api.Token, error) bool) { yield(token, nil) }
		},
		OnRevokeToken: func(string) error { return nil },
		OnUsageReport: func(string, time.Time) (api.UsageReport, error) {
			return api.UsageReport{Namespace: acme.Name, Usage: acme.Usage, Quota: acme.Quota,
				Days: []api.DailyUsage{{Day: "2026-11-01", ByteHours: 24 * 4096}}}, nil
		},
		OnAudit: func(api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
			return func(yield func(api.AuditRecord, error) bool) {
				yield(api.AuditRecord{Index: 12, Time: then, Action: "pin", Namespace: acme.Name, Cid: cidA, Token: token.ID, From: "192.0.2.1"}, nil)
			}
		},
	}
}
