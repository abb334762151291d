package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"iter"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

func collect[T any](t *testing.T, seq iter.Seq2[T, error]) []T {
	t.Helper()
	var out []T
	for item, err := range seq {
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, item)
	}
	return out
}

// Every read returns what the service returned.
func TestReadsRoundTrip(t *testing.T) {
	at := time.Date(2026, 11, 20, 23, 35, 21, 33, time.UTC)
	alerts := []api.Alert{{Name: api.AlertBackup, Peer: peerA, Expire: 1, ReceivedAt: 2, TriggeredAt: at, PeerName: "a", Message: "m", LastGood: &at}}
	addrs := []multiaddr.Multiaddr{multiaddr.StringCast("/ip4/1.2.3.4/tcp/4001/p2p/" + peerA.String())}
	id := api.ID{ID: peerA, Addresses: addrs, ClusterPeers: []peer.ID{peerA, peerB}, ClusterPeersAddresses: addrs, Version: "1", PeerName: "a",
		IPFS: api.IPFSID{ID: peerB, Addresses: addrs}, Role: "leader", State: api.PeerUp}
	pin := api.Pin{Cid: cidA, Type: api.TypeData, Allocations: []peer.ID{peerA}, MaxDepth: -1, Timestamp: at, Revision: 3,
		PinOptions: api.PinOptions{Name: "n", Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 2, Origins: addrs}}
	info := api.GlobalPinInfo{Cid: cidA, Name: "n", Allocations: []peer.ID{peerA}, Origins: addrs, Created: at, Metadata: map[string]string{"k": "v"},
		PeerMap: map[string]api.PinInfoShort{peerA.String(): {PeerName: "a", IPFS: peerB, IPFSAddresses: addrs, Status: api.StatusPinning,
			Timestamp: at, Error: "e", ErrorCode: api.CodeNoSpace, Reason: api.ReasonDiskFull, AttemptCount: 2, PriorityPin: true, Blocks: 4, Bytes: 5, NextAttempt: &at, LastBlockAt: &at}}}
	gc := api.GlobalRepoGC{PeerMap: map[string]api.RepoGC{peerA.String(): {Peer: peerA, PeerName: "a", Keys: []api.RepoGCKey{{Key: cidA}}}}}
	var filter api.PinFilter
	var counted []api.PinFilter
	var query api.StatusQuery
	var locals []bool
	var removed api.RemoveRequest
	var roles []api.Role
	var next peer.ID
	var drains []api.DrainRequest
	drain := api.Drain{Peer: peerB, Draining: true, Done: true, PinsLeft: 3, Problems: []api.DrainProblem{{Cid: cidA, Error: "no place"}}}
	one := func(_ api.Cid, local bool) (api.GlobalPinInfo, error) {
		locals = append(locals, local)
		return info, nil
	}
	left := uint64(7)
	repair := api.Repair{Leader: peerB, Sources: []api.RepairSource{{Reason: api.RepairLost, PinsLeft: &left, Blocked: []string{"no room"}}}}
	rests := []api.Maintenance{{Peer: peerB, On: true, Since: time.Unix(1, 0).UTC(), Until: time.Unix(2, 0).UTC()}}
	var maintained []api.MaintenanceRequest
	var balanced []api.RebalanceRequest
	rebalance := api.Rebalance{Running: true, PinsToMove: &left, Peers: []api.PeerLevel{{Peer: peerB, UsedBytes: 7, CapacityBytes: 9}}}
	scrubs := []api.Scrub{{Peer: peerB, State: api.ScrubRunning, Read: api.Amount{Pins: 1, Blocks: 2, Bytes: 3}, Last: &api.ScrubResult{Began: time.Unix(1, 0).UTC(), Ended: time.Unix(2, 0).UTC()}}}
	var scrubbed []api.ScrubRequest
	usage := api.Usage{Content: api.Amount{Pins: 1}, Peers: []api.PeerUsage{{Peer: peerB, RepoBytes: &left}}, Note: api.SizeNote}
	sizes := []api.SizedPin{{Pin: pin, Blocks: &left, Bytes: &left}, {Pin: pin}}
	var measured api.PinFilter
	proof := api.Proof{Cid: cidA, Mode: api.ModeRecursive, Nonce: "a nonce", Blocks: []api.ProofBlock{{Cid: cidA, Data: []byte{0, 1}}}, Peers: []api.PeerProof{{Peer: peerB, Statement: []byte{2}}}}
	var challenged []api.Challenge
	var compared []api.PolicyRequest
	policy := api.PolicyChange{Running: true, Changed: 7, Policy: api.Policy{ReplicationFactorMin: 2, SpreadBy: []string{"zone"}}, Peers: []api.PolicyPeer{{Peer: peerB, Gets: 3}}}
	c := serve(t, &fake.Service{
		Copies: fake.Copies{
			OnPolicy: func(r api.PolicyRequest) (api.PolicyChange, error) {
				compared = append(compared, r)
				return policy, nil
			},
			OnRepair: func() (api.Repair, error) { return repair, nil },
			OnMaintain: func(r api.MaintenanceRequest) ([]api.Maintenance, error) {
				maintained = append(maintained, r)
				return rests, nil
			},
			OnRebalance: func(r api.RebalanceRequest) (api.Rebalance, error) {
				balanced = append(balanced, r)
				return rebalance, nil
			},
			OnScrub: func(r api.ScrubRequest) ([]api.Scrub, error) {
				scrubbed = append(scrubbed, r)
				return scrubs, nil
			},
			OnProve: func(in api.Challenge) (api.Proof, error) {
				challenged = append(challenged, in)
				return proof, nil
			},
			OnSizes: func(f api.PinFilter) iter.Seq2[api.SizedPin, error] {
				measured = f
				return fake.Yields(nil, sizes...)
			},
			OnUsage: func(f api.PinFilter) (api.Usage, error) {
				measured = f
				return usage, nil
			},
		},
		OnID:                 func() (api.ID, error) { return id, nil },
		Release:              api.Version{Version: "1.2.3", Commit: "abc"},
		OnAlerts:             func() []api.Alert { return alerts },
		OnPeers:              func() iter.Seq2[api.ID, error] { return fake.Yields(nil, id, api.ID{ID: peerB, Error: "no answer"}) },
		OnRemovePeer:         func(r api.RemoveRequest) error { removed = r; return nil },
		OnSetRole:            func(r api.RoleRequest) error { roles = append(roles, r.Role); return nil },
		OnTransferLeadership: func(p peer.ID) error { next = p; return nil },
		OnDrain: func(r api.DrainRequest) (api.Drain, error) {
			drains = append(drains, r)
			return drain, nil
		},
		OnRepoGC:      func(local bool) iter.Seq2[api.RepoGCStep, error] { locals = append(locals, local); return gc.Steps() },
		OnAllocation:  func(api.Cid) (api.Pin, error) { return pin, nil },
		OnAllocations: func(f api.PinFilter) iter.Seq2[api.Pin, error] { filter = f; return fake.Yields(nil, pin, pin) },
		OnStatus:      one,
		OnRecover:     one,
		OnCount:       func(f api.PinFilter) (uint64, error) { counted = append(counted, f); return 7, nil },
		OnChanges: func(_ context.Context, since uint64, _ bool) iter.Seq2[api.PinChange, error] {
			if since == 1 {
				return fake.Yields[api.PinChange](api.Errorf(api.CodeGone, "not kept"))
			}
			return fake.Yields(nil, api.PinChange{Index: since + 1, Cid: cidA, Pin: &pin}, api.PinChange{Index: since + 2, Cid: cidB, Removed: true})
		},
		OnStatusAll: func(q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] { query = q; return fake.Yields(nil, info) },
		OnRecoverAll: func(local bool) iter.Seq2[api.GlobalPinInfo, error] {
			locals = append(locals, local)
			return fake.Yields[api.GlobalPinInfo](nil)
		},
	})
	ctx := t.Context()
	conditions := api.PinFilter{Types: []api.PinType{api.TypeData, api.TypeMeta}, Peer: peerB, Name: "a b&", NamePrefix: "\x00\xff",
		Meta: map[string]string{"k=": "v", "\xff": ""}, CreatedAfter: at, CreatedBefore: at.Add(time.Hour)}
	wantFilter := conditions
	wantFilter.After, wantFilter.Limit = cidB, 7
	wantQuery := api.StatusQuery{Pins: conditions, Filter: api.StatusPinned | api.StatusError, Cids: []api.Cid{cidA, cidB}, Local: true, After: cidB, Limit: 8}
	for name, pair := range map[string][2]any{
		"id":          {must(c.ID(ctx)), id},
		"version":     {must(c.Version(ctx)), api.Version{Version: "1.2.3", Commit: "abc"}},
		"allocation":  {must(c.Allocation(ctx, cidA)), pin},
		"allocations": {collect(t, c.Allocations(ctx, wantFilter)), []api.Pin{pin, pin}},
		"status":      {must(c.Status(ctx, cidA, false)), info},
		"recover":     {must(c.Recover(ctx, cidA, true)), info},
		"status all":  {collect(t, c.StatusAll(ctx, wantQuery)), []api.GlobalPinInfo{info}},
		"count":       {must(c.Count(ctx, wantFilter)), uint64(7)},
		"statuses":    {must(c.CountStatuses(ctx, api.StatusQuery{Pins: conditions, Limit: 3})), uint64(7)},
		"changes": {collect(t, c.Changes(ctx, 4, false)), []api.PinChange{
			{Index: 5, Cid: cidA, Pin: &pin}, {Index: 6, Cid: cidB, Removed: true}}},
		"gc": {must(c.RepoGC(ctx, true)), gc},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("%s: got\n%+v\nwant\n%+v", name, pair[0], pair[1])
		}
	}
	if peers := collect(t, c.Peers(ctx)); len(peers) != 2 || peers[0].PeerName != "a" || peers[1].Error != "no answer" {
		t.Errorf("peers: %+v", peers)
	}
	if delay := collect(t, c.RecoverAll(ctx, true)); len(delay) != 0 {
		t.Errorf("recover all: %+v", delay)
	}
	if err := c.RemovePeer(ctx, api.RemoveRequest{Peer: peerB, Force: true}); err != nil || removed != (api.RemoveRequest{Peer: peerB, Force: true}) {
		t.Errorf("remove peer: %v, %v", removed, err)
	}
	wishes := []api.Role{api.RoleVoter, api.RoleLearner, api.RoleAuto}
	for _, role := range wishes {
		if err := c.SetRole(ctx, api.RoleRequest{Peer: peerB, Role: role}); err != nil {
			t.Errorf("role %s: %v", role, err)
		}
	}
	if err := c.TransferLeadership(ctx, peerB); err != nil || next != peerB || !reflect.DeepEqual(roles, wishes) {
		t.Errorf("leader %s, %v; roles %v", next, err, roles)
	}
	asked := []api.DrainRequest{{Peer: peerB}, {Peer: peerB, Begin: true}, {Peer: peerB, Cancel: true}}
	for _, req := range asked {
		if got, err := c.Drain(ctx, req); err != nil || !reflect.DeepEqual(got, drain) {
			t.Errorf("drain: %+v, %v", got, err)
		}
	}
	if _, err := c.Drain(ctx, api.DrainRequest{Peer: peerB, Begin: true, Cancel: true}); !errors.Is(err, api.ErrInvalid) || !reflect.DeepEqual(drains, asked) {
		t.Errorf("%v; drains asked for: %+v", err, drains)
	}
	if got, err := c.Repair(ctx); err != nil || !reflect.DeepEqual(got, repair) {
		t.Errorf("repair: %+v, %v", got, err)
	}
	wanted := []api.MaintenanceRequest{{}, {Begin: true}, {Begin: true, Peer: peerB, For: time.Hour}, {End: true, Peer: peerB}}
	for _, req := range wanted {
		if got, err := c.Maintain(ctx, req); err != nil || !reflect.DeepEqual(got, rests) {
			t.Errorf("maintenance: %+v, %v", got, err)
		}
	}
	if _, err := c.Maintain(ctx, api.MaintenanceRequest{Begin: true, End: true}); !errors.Is(err, api.ErrInvalid) || !reflect.DeepEqual(maintained, wanted) {
		t.Errorf("%v; asked for: %+v", err, maintained)
	}
	moves := []api.RebalanceRequest{{}, {Plan: true}, {Begin: true}, {Cancel: true}}
	for _, req := range moves {
		if got, err := c.Rebalance(ctx, req); err != nil || !reflect.DeepEqual(got, rebalance) {
			t.Errorf("rebalance: %+v, %v", got, err)
		}
	}
	if _, err := c.Rebalance(ctx, api.RebalanceRequest{Begin: true, Plan: true}); !errors.Is(err, api.ErrInvalid) || !reflect.DeepEqual(balanced, moves) {
		t.Errorf("%v; asked for: %+v", err, balanced)
	}
	scrubbing := []api.ScrubRequest{{}, {Peer: peerB}, {Start: true}, {Pause: true}, {Pause: true, Peer: peerB, For: time.Hour}}
	for _, req := range scrubbing {
		if got, err := c.Scrub(ctx, req); err != nil || !reflect.DeepEqual(got, scrubs) {
			t.Errorf("scrub: %+v, %v", got, err)
		}
	}
	if _, err := c.Scrub(ctx, api.ScrubRequest{Start: true, Pause: true}); !errors.Is(err, api.ErrInvalid) || !reflect.DeepEqual(scrubbed, scrubbing) {
		t.Errorf("%v; asked for: %+v", err, scrubbed)
	}
	challenges := []api.Challenge{{Cid: cidA}, {Cid: cidA, Nonce: "ä b&c"}}
	for _, in := range challenges {
		if got, err := c.Prove(ctx, in); err != nil || !reflect.DeepEqual(got, proof) {
			t.Errorf("proof: %+v, %v", got, err)
		}
	}
	if !reflect.DeepEqual(challenged, challenges) {
		t.Errorf("challenged with %+v", challenged)
	}
	measured = api.PinFilter{}
	paged := conditions
	paged.Limit = 9
	if got := collect(t, c.Sizes(ctx, paged)); !reflect.DeepEqual(got, sizes) || !reflect.DeepEqual(measured, paged) {
		t.Errorf("sizes of %+v: %+v", measured, got)
	}
	if got, err := c.Usage(ctx, conditions); err != nil || !reflect.DeepEqual(got, usage) || !reflect.DeepEqual(measured, conditions) {
		t.Errorf("usage of %+v: %+v, %v", measured, got, err)
	}
	changes := []api.PolicyRequest{{}, {Diff: true}, {Diff: true, FromMin: -1, FromMax: -1}, {Begin: true, FromMin: 1, FromMax: 2}, {Cancel: true}}
	for _, req := range changes {
		if got, err := c.Policy(ctx, req); err != nil || !reflect.DeepEqual(got, policy) {
			t.Errorf("policy: %+v, %v", got, err)
		}
	}
	if _, err := c.Policy(ctx, api.PolicyRequest{Begin: true, FromMin: 1}); !errors.Is(err, api.ErrInvalid) || !reflect.DeepEqual(compared, changes) {
		t.Errorf("%v; asked for: %+v", err, compared)
	}
	if err := errors.Join(c.Health(ctx), c.Ready(ctx)); err != nil {
		t.Error(err)
	}
	if got, err := c.Alerts(ctx); err != nil || !reflect.DeepEqual(got, alerts) {
		t.Errorf("alerts %+v, %v", got, err)
	}
	if !reflect.DeepEqual(filter, wantFilter) || !reflect.DeepEqual(query, wantQuery) || !reflect.DeepEqual(locals, []bool{false, true, true, true}) {
		// The map literal above is evaluated from top to bottom.
		t.Errorf("the service was asked %+v, %+v, local %v", filter, query, locals)
	}
	if !reflect.DeepEqual(counted, []api.PinFilter{conditions, conditions}) {
		t.Errorf("counted %+v", counted)
	}
	for _, err := range c.Changes(ctx, 1, true) {
		if api.CodeOf(err) != api.CodeGone {
			t.Errorf("a feed that does not reach back: %v", err)
		}
	}
	// The caller can stop early.
	for got := range c.Allocations(ctx, api.PinFilter{}) {
		if got.Cid != cidA {
			t.Error(got)
		}
		break
	}
}

func TestUnixSocketAndTLS(t *testing.T) {
	service := &fake.Service{Release: api.Version{Version: "9"}}
	handler := restapi.New(service, service, restapi.Config{})
	socket := filepath.Join(t.TempDir(), "api.sock")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	defer server.Close()
	if v, err := connect(t, client.Config{Addrs: []string{"/unix" + socket}}).Version(t.Context()); err != nil || v.Version != "9" {
		t.Errorf("unix: %v, %v", v, err)
	}
	secure := httptest.NewTLSServer(handler)
	defer secure.Close()
	trust := secure.Client().Transport.(*http.Transport).TLSClientConfig
	if v, err := connect(t, client.Config{Addrs: []string{secure.URL}, TLS: trust}).Version(t.Context()); err != nil || v.Version != "9" {
		t.Errorf("tls: %v, %v", v, err)
	}
	if _, err := connect(t, client.Config{Addrs: []string{secure.URL}}).Version(t.Context()); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("an unknown certificate: %v", err)
	}
}

func TestCredentials(t *testing.T) {
	var seen string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen = r.Header.Get("Authorization")
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer server.Close()
	err := connect(t, client.Config{Addrs: []string{server.URL}, Token: "secret", User: "u"}).Health(t.Context())
	if seen != "Bearer secret" || api.CodeOf(err) != api.CodeUnauthorized {
		t.Errorf("%q, %v", seen, err)
	}
}

// TLS errors name the fix.
func TestTLSErrors(t *testing.T) {
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool()}
	secure.StartTLS()
	defer secure.Close()
	own := secure.TLS.Certificates[0] // not signed by a trusted CA
	for addr, want := range map[string]string{
		strings.Replace(plain.URL, "http:", "https:", 1):  "use http (",
		strings.Replace(secure.URL, "https:", "http:", 1): "use https (",
		secure.URL: "clientAuth",
	} {
		c := connect(t, client.Config{Addrs: []string{addr}, TLS: &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{own}}})
		if _, err := c.Version(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", addr, err, want)
		}
	}
}

// The error for a wrong port names the REST API's port.
func TestWrongPort(t *testing.T) {
	c := connect(t, client.Config{HTTPClient: &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusNotFound, Request: r, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("404 page not found\n"))}, nil
	})}})
	if _, err := c.ID(t.Context()); err == nil || !strings.Contains(err.Error(), "404 Not Found; check that this is a peer's REST API (port 9094") {
		t.Errorf("got %v", err)
	}
}
