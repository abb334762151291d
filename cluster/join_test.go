package cluster

import (
	"crypto/sha256"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// Unauthorized or implausible join requests add nothing to the log.
func TestRefusedJoinsAreNotLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, nil)
		if err := w.cluster.CreateToken(t.Context(), api.TokenRequest{Hash: sha256.Sum256([]byte("good")), ExpiresAt: time.Now().Add(time.Hour)}); err != nil {
			t.Fatal(err)
		}
		request := func(change func(*api.JoinRequest)) api.JoinRequest {
			r := api.JoinRequest{Credential: "good", Protocol: api.RPCProtocol, Time: time.Now(),
				Member: api.Member{ID: testPeer(50), Name: "new", CommandVersion: w.state.Known()}}
			change(&r)
			return r
		}
		before := w.index
		for name, r := range map[string]struct {
			request api.JoinRequest
			code    api.Code
		}{
			"a bad token":       {request(func(r *api.JoinRequest) { r.Credential = "bad" }), api.CodeForbidden},
			"no token":          {request(func(r *api.JoinRequest) { r.Credential = "" }), api.CodeForbidden},
			"a long name":       {request(func(r *api.JoinRequest) { r.Member.Name = strings.Repeat("x", 2000) }), api.CodeInvalid},
			"a long credential": {request(func(r *api.JoinRequest) { r.Credential = strings.Repeat("x", 2000) }), api.CodeInvalid},
			"no ID":             {request(func(r *api.JoinRequest) { r.Member.ID = "" }), api.CodeInvalid},
			"many addresses": {request(func(r *api.JoinRequest) {
				for range 100 {
					r.Member.Addresses = append(r.Member.Addresses, multiaddr.StringCast("/ip4/127.0.0.1/tcp/1"))
				}
			}), api.CodeInvalid},
			"a long address": {request(func(r *api.JoinRequest) {
				r.Member.Addresses = []multiaddr.Multiaddr{multiaddr.StringCast("/dns4/" + strings.Repeat("x", 2000))}
			}), api.CodeInvalid},
		} {
			for range 10 {
				if _, err := w.cluster.Join(t.Context(), r.request); api.CodeOf(err) != r.code {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		if err := w.cluster.PutMember(t.Context(), api.Member{ID: testPeer(1), Name: strings.Repeat("x", 2000)}); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("a member takes a long name: %v", err)
		}
		if err := w.cluster.CreateToken(t.Context(), api.TokenRequest{ExpiresAt: time.Now().Add(time.Hour)}); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("a token without a hash: %v", err)
		}
		if w.index != before {
			t.Errorf("%d entries were logged", w.index-before)
		}
		if _, err := w.cluster.Join(t.Context(), request(func(*api.JoinRequest) {})); err != nil {
			t.Errorf("an honest peer: %v", err)
		}
		after := w.index
		other := request(func(r *api.JoinRequest) { r.Member.ID = testPeer(51) })
		if _, err := w.cluster.Join(t.Context(), other); api.CodeOf(err) != api.CodeForbidden || w.index != after {
			t.Errorf("a used token: %v, %d entries", err, w.index-after)
		}
	})
}

// A key identifies one peer: a second process with a running member's key is refused, but a member
// that is down may rejoin.
func TestOnePeerPerKey(t *testing.T) {
	slow.Test(t)
	w := newWorld(t, 3, nil)
	for credential, reusable := range map[string]bool{"first": false, "second": false, "deployment": true} {
		if err := w.cluster.CreateToken(t.Context(), api.TokenRequest{Hash: sha256.Sum256([]byte(credential)), ExpiresAt: time.Now().Add(time.Hour), Reusable: reusable}); err != nil {
			t.Fatal(err)
		}
	}
	up := func(view *api.PeerView) { view.State = api.PeerUp }
	down := func(view *api.PeerView) { view.State, view.Since = api.PeerDown, time.Now() }
	for _, step := range []struct {
		what       string
		change     func(*api.PeerView)
		credential string
		peer       int
		want       api.Code
	}{
		{"a copy of one that is up", up, "first", 1, api.CodeConflict},
		{"a copy of one whose node is broken", func(view *api.PeerView) { view.State, view.Report.NodeError = api.PeerSuspect, "no disk" }, "first", 1, api.CodeConflict},
		{"one that lost its folder", down, "first", 1, ""},
		{"a late repetition of its request", up, "first", 1, ""},
		{"a copy of it", up, "second", 1, api.CodeConflict},
		{"one of a deployment, just started again", up, "deployment", 1, ""},
		{"one that was admitted and has not run", func(view *api.PeerView) { view.State, view.Report.NodeError = api.PeerSuspect, "" }, "second", 2, ""},
	} {
		w.change(step.peer, step.change)
		before := w.index
		_, err := w.cluster.Join(t.Context(), api.JoinRequest{Credential: step.credential, Protocol: api.RPCProtocol, Time: time.Now(),
			Member: api.Member{ID: testPeer(step.peer), Name: step.what, CommandVersion: w.state.Known()}})
		if api.CodeOf(err) != step.want {
			t.Errorf("%s: %v", step.what, err)
		}
		if err != nil && (w.index != before || !strings.Contains(err.Error(), "move its data directory away")) {
			t.Errorf("%s: %d entries were logged, and it is told %v", step.what, w.index-before, err)
		}
	}
}
