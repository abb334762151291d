package dev

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// grants are a webhook, a download link and an upload URL of one creator.
type grants struct{ link, upload string }

func (c tenant) grant(hookURL string, content api.Cid) grants {
	ctx := c.t.Context()
	must(c.CreateWebhook(ctx, api.Webhook{URL: hookURL, Types: []api.EventType{api.EventPinAccepted}}))(c.t)
	return grants{link: must(c.CreateDownloadLink(ctx, content.String(), api.DownloadLinkOptions{}))(c.t).Path,
		upload: must(c.CreateUploadURL(ctx, api.NewAddParams(), time.Hour))(c.t).Path}
}

func (g grants) want(t *testing.T, p Peer, creator string, status int) {
	t.Helper()
	stranger := connectAs(t, p, api.Token{})
	if got, body := stranger.call(p.REST, "GET", g.link, ""); got != status {
		t.Errorf("the link of %s: %d %s", creator, got, body)
	}
	if got, body := stranger.call(p.REST, "POST", g.upload, "text", "Content-Type", "text/plain"); got != status {
		t.Errorf("the upload URL of %s: %d %s", creator, got, body)
	}
}

func asUser(t *testing.T, p Peer, name string) tenant {
	return tenant{t: t, peer: p, Client: must(client.New(client.Config{Addrs: []string{p.REST}, User: name, Password: "password"}))(t)}
}

// wantOnlyDeliveries pins a CID, and requires that only the webhook with the path gets the event.
func (c tenant) wantOnlyDeliveries(receiver *webhookReceiver, path string, n uint64) {
	c.t.Helper()
	ctx, name := c.t.Context(), "later"
	for i := range uint64(2) { // the second delivery gives the other webhooks time for the first
		must(c.Pin(ctx, rawCid(c.t, multihash.IDENTITY, n+i), api.PinOptions{Name: name}))(c.t)
		eventually(c.t, "the event is delivered", func() bool { return slices.Contains(receiver.received(), path+" default "+name) })
		name += "+"
	}
	for _, got := range receiver.received() {
		if strings.Contains(got, "later") && !strings.HasPrefix(got, path+" ") {
			c.t.Errorf("delivered: %s", got)
		}
	}
}

func TestGrantsEndWithTheirCreator(t *testing.T) {
	receiver, ctx := newWebhookReceiver(t), t.Context()
	p := startPeersWith(t, 1, freeShift(t, 1), allowLoopback)[0]
	program := newTenant(t, p, api.DefaultNamespace, api.NamespaceChange{}).withScopes(api.ScopeRead, api.ScopeAdd, api.ScopeWebhook)
	users := api.SettingsChange{Set: map[string]string{"http.users.ann": "password", "http.users.ben": "password"}}
	eventually(t, "the users are stored", func() bool { _, err := connectAs(t, p, api.Token{}).ChangeSettings(ctx, users); return err == nil })
	ann, ben, content := asUser(t, p, "ann"), asUser(t, p, "ben"), rawCid(t, multihash.IDENTITY, 1)
	must(ann.Pin(ctx, content, api.PinOptions{}))(t)
	ofAnn, ofBen, ofToken := ann.grant(receiver.URL+"/ann", content), ben.grant(receiver.URL+"/ben", content), program.grant(receiver.URL+"/token", content)

	wantCode(t, "revoke", ann.RevokeToken(ctx, program.token.ID), "")
	must(ann.ChangeSettings(ctx, api.SettingsChange{Unset: []string{"http.users.ben"}}))(t)
	must(ann.ChangeSettings(ctx, users))(t) // another person may get the name
	ann.wantOnlyDeliveries(receiver, "/ann", 2)
	ofAnn.want(t, p, "a user", http.StatusOK)
	ofBen.want(t, p, "a removed user", http.StatusForbidden)
	ofToken.want(t, p, "a revoked token", http.StatusForbidden)
}

// A user in a peer's own http.users is removed without a request to the cluster.
func TestGrantsEndWithAPeersOwnUser(t *testing.T) {
	receiver, dir, shift := newWebhookReceiver(t), t.TempDir(), freeShift(t, 1)
	run := func(users string, use func(Peer)) {
		settings := map[string]string{"CLUSTER_WEBHOOKS_ALLOW": "127.0.0.1", "CLUSTER_HTTP_USERS": users}
		c := must(New(Options{Peers: 1, Dir: dir, Shift: shift, Environment: func(name string) (string, bool) { value, ok := settings[name]; return value, ok }}))(t)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		wantCode(t, "run", c.Run(ctx, func(peers []Peer) { use(peers[0]); stop() }), "")
	}
	var ofAnn, ofBen grants
	run("ann:password,ben:password", func(p Peer) {
		ann, content := asUser(t, p, "ann"), rawCid(t, multihash.IDENTITY, 1)
		eventually(t, "the cluster has settings", func() bool {
			_, err := ann.ChangeSettings(t.Context(), api.SettingsChange{Set: map[string]string{"replication.max": "3"}})
			return err == nil
		})
		must(ann.Pin(t.Context(), content, api.PinOptions{}))(t)
		ofAnn, ofBen = ann.grant(receiver.URL+"/ann", content), asUser(t, p, "ben").grant(receiver.URL+"/ben", content)
	})
	run("ann:password", func(p Peer) {
		ann := asUser(t, p, "ann")
		ann.wantOnlyDeliveries(receiver, "/ann", 2)
		ofAnn.want(t, p, "a user", http.StatusOK)
		ofBen.want(t, p, "a removed user", http.StatusForbidden)
		if links := must(collect(ann.DownloadLinks(t.Context())))(t); len(links) != 1 {
			t.Errorf("links: %+v", links)
		}
	})
}

func TestPublishingNeedsANamedNamespace(t *testing.T) {
	p := startPeersWith(t, 1, freeShift(t, 1), nil)[0]
	admin := newTenant(t, p, api.DefaultNamespace, api.NamespaceChange{}).withScopes(api.ScopeAdmin)
	_, err := admin.PublishPinset(t.Context())
	wantCode(t, "without a namespace", err, api.CodeInvalid)
	must(admin.In(api.DefaultNamespace).PublishPinset(t.Context()))(t)
}
