package dev

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// kuboCall runs a command through the proxy, with a file if one is given, and returns the status and body.
func (c tenant) kuboCall(command string, file ...string) string {
	c.t.Helper()
	body, header := "", []string(nil)
	if len(file) > 0 {
		body, header = fileForm(file[0]), []string{"Content-Type", formMedia}
	}
	status, text := c.call(c.peer.Proxy, "POST", "/api/v0/"+command, body, header...)
	return fmt.Sprint(status, " ", text)
}

// kuboMatch returns the part of a command's response that must match a pattern.
func (c tenant) kuboMatch(command, pattern string, file ...string) string {
	c.t.Helper()
	text := c.kuboCall(command, file...)
	match := regexp.MustCompile(pattern).FindString(text)
	if match == "" {
		c.t.Fatalf("%s: %s, want %s", command, text, pattern)
	}
	return match
}

const keyIDPattern = `k\w{50,}`

func TestKeysThroughTheProxy(t *testing.T) {
	slow.Test(t)
	peers := startPeers(t, 2, freeShift(t, 2))
	as := func(t *testing.T, p Peer, namespace string, scopes ...api.Scope) tenant {
		token := api.Token{Namespace: namespace, Scopes: api.NewScopes(scopes...)}
		return connectAs(t, p, must(connectAs(t, p, api.Token{}).CreateToken(t.Context(), token))(t))
	}
	root := newTenant(t, peers[0], "a", api.NamespaceChange{}).store("content")
	newTenant(t, peers[0], "b", api.NamespaceChange{})
	path := "/ipfs/" + root.String()

	t.Run("same as Kubo", func(t *testing.T) {
		testKeysLikeKubo(t, as(t, peers[0], "default", api.ScopeNode), connectAs(t, peers[0], api.Token{}), path)
	})
	t.Run("customers", func(t *testing.T) {
		testKeysOfCustomers(t, as(t, peers[0], "a", api.ScopeName, api.ScopeRead, api.ScopePin), as(t, peers[1], "b", api.ScopeName), path)
	})
	t.Run("adoption", func(t *testing.T) {
		testKeyAdoption(t, as(t, peers[0], "default", api.ScopeNode), connectAs(t, peers[1], api.Token{}), root)
	})
	t.Run("substitute peer", func(t *testing.T) {
		testKeysOfSubstitute(t, as(t, peers[1], "default", api.ScopeNode), connectAs(t, peers[1], api.Token{}), path)
	})
	t.Run("pinset", func(t *testing.T) { testPinsetKey(t, as(t, peers[1], "b", api.ScopeName)) })
	t.Run("administrator", func(t *testing.T) { testKeysOfAdministrator(t, connectAs(t, peers[0], api.Token{}), root) })
	t.Run("removal", func(t *testing.T) { // removes the second peer
		testRemovalWithLastKey(t, connectAs(t, peers[0], api.Token{}), connectAs(t, peers[1], api.Token{}))
	})
}

// testKeysLikeKubo runs the same commands with a key in the node and then in the cluster.
func testKeysLikeKubo(t *testing.T, node, admin tenant, path string) {
	key, _, _ := crypto.GenerateEd25519Key(rand.Reader)
	file := string(must(crypto.MarshalPrivateKey(key))(t))
	run := func(c tenant, wantOwned int) (responses []string) {
		id := c.kuboMatch("key/import?arg=one&local=false", keyIDPattern, file)
		if names := must(collect(admin.OwnedNames(t.Context())))(t); len(names) != wantOwned {
			t.Fatalf("the cluster owns %+v", names)
		}
		signature := c.kuboMatch("key/sign?key=one", `u[\w-]{86}`, "data")
		publish := "name/publish?key=one&arg=" + path
		for _, command := range []string{
			"key/list", "key/ls?l=true&encoding=text", "key/ls?encoding=xml&ipns-base=b58mh", "key/ls?ipns-base=none",
			"key/gen?arg=one", "key/gen?arg=one&local=true", "key/gen?arg=self", "key/gen", "key/gen?arg=x&local=false&type=dsa", "key/gen?arg=x&local=false&size=1",
			"key/gen?arg=x&local=false&type=rsa&size=512", "key/import?arg=x&local=false&format=none data",
			"key/sign?k=one data", "key/verify?key=one&signature=" + signature + " data", "key/verify?key=" + id + "&signature=" + signature + " other",
			publish, publish + "&encoding=text&ttl=0s", publish + "&encoding=text&Q=true&t=87600h", "name/publish?key=" + id + " " + path,
			publish + "&ttl=-1s", publish + "&lifetime=1h&ttl=2h", publish + "&lifetime=soon", "name/publish?key=none&arg=" + path,
			"name/resolve?arg=" + id, "name/resolve?encoding=text&arg=/ipns/" + id + "/below",
			"key/rename?arg=one&arg=self", "key/rename?arg=none&arg=x", "key/rename?arg=one&arg=one", "key/rm?arg=self", "key/rm?arg=none",
		} {
			words := strings.Fields(command)
			responses = append(responses, command+": "+c.kuboCall(words[0], words[1:]...))
		}
		c.kuboMatch(publish+"/absent", "^500")
		c.kuboMatch("key/gen?arg=two&local=true", keyIDPattern)
		return append(responses, c.kuboCall("key/rename?arg=one&arg=two"), c.kuboCall("key/rename?arg=one&arg=two&force=true"),
			c.kuboCall("key/rm", "two"), c.kuboCall("key/ls"))
	}
	want := run(node, 0)
	for i, got := range run(admin, 1) {
		if got != want[i] {
			t.Errorf("the cluster responds\n%s\nand Kubo\n%s", got, want[i])
		}
	}
	admin.kuboMatch("key/gen?arg=my+site&local=false", "invalid label")
	id := admin.kuboMatch("key/gen?arg=plain&local=true", keyIDPattern)
	node.kuboMatch("name/publish?key=plain&arg="+path, id)
	node.kuboMatch("key/rm?arg=plain", id)

	// Removing the node's copy of an imported key must leave the owned name.
	id = node.kuboMatch("key/import?arg=both", keyIDPattern, file)
	must(admin.ImportOwnedName(t.Context(), api.NameImport{Label: "both", Key: api.PrivateKey(file)}))(t)
	admin.kuboMatch("key/rm?arg=both", id)
	node.kuboMatch("key/ls?encoding=text", "^200 self\n$")
	must(admin.OwnedName(t.Context(), "both"))(t)
}

func testKeysOfAdministrator(t *testing.T, admin tenant, root api.Cid) {
	key, _, _ := crypto.GenerateEd25519Key(rand.Reader)
	for label, name := range map[string]string{
		"generated": "/ipns/" + admin.kuboMatch("key/gen?arg=generated", keyIDPattern),
		"imported":  "/ipns/" + admin.kuboMatch("key/import?arg=imported", keyIDPattern, string(must(crypto.MarshalPrivateKey(key))(t))),
		"posted":    string(must(admin.PublishName(t.Context(), "posted", api.NameUpdate{Cid: root}))(t).Name),
	} {
		if owned, err := admin.OwnedName(t.Context(), label); err != nil || owned.Name != name {
			t.Errorf("the cluster has %+v for the key %s: %v", owned, label, err)
		}
	}
}

// testRemovalWithLastKey removes a peer that has the node keys operator and twin.
func testRemovalWithLastKey(t *testing.T, staying, leaving tenant) {
	ctx, id := t.Context(), must(leaving.ID(t.Context()))(t).ID
	key, _, _ := crypto.GenerateEd25519Key(rand.Reader)
	file := string(must(crypto.MarshalPrivateKey(key))(t))
	staying.kuboMatch("key/import?local=true&arg=shared", keyIDPattern, file)
	leaving.kuboMatch("key/import?local=true&arg=copy", keyIDPattern, file)
	staying.kuboMatch("key/gen?local=true&arg=twin", keyIDPattern) // another key with that label
	leaving.kuboMatch("key/rm?arg=operator", "^200")
	eventually(t, "the drain is done", func() bool { return must(staying.Drain(ctx, api.DrainRequest{Peer: id, Begin: true}))(t).Done })
	if err := staying.RemovePeer(ctx, api.RemoveRequest{Peer: id}); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), ": twin.") {
		t.Fatalf("with the last copy of a key: %v", err)
	}
	must(staying.AdoptName(ctx, api.NameAdoption{Peer: id, Label: "adopted", Key: "twin"}))(t)
	must(0, staying.RemovePeer(ctx, api.RemoveRequest{Peer: id}))(t)
}

func testKeysOfCustomers(t *testing.T, a, b tenant, path string) {
	connectAs(t, b.peer, api.Token{}).kuboMatch("key/gen?arg=operator&local=true", keyIDPattern)
	elsewhere := connectAs(t, b.peer, a.token)
	var id string
	for _, kind := range []string{"rsa", "secp256k1", "ed25519"} {
		id = a.kuboMatch("key/gen?arg="+kind+"&type="+kind, keyIDPattern)
		elsewhere.kuboMatch("name/publish?resolve=false&sequence=5&key="+kind+"&arg="+path, id)
		a.kuboMatch("name/resolve?arg="+id, path)
	}
	for _, step := range []struct {
		option string
		pinned bool
	}{{"", false}, {"&pin=true", true}, {"", true}} {
		a.kuboMatch("name/publish?key=ed25519&arg="+path+step.option, id)
		if name := must(a.OwnedName(t.Context(), id))(t); name.Pinned != step.pinned {
			t.Errorf("after %+v: %+v", step, name)
		}
	}
	a.kuboMatch("key/export?arg=ed25519", "^403")

	b.kuboMatch("key/ls", `^200 {"Keys":\[\]}`)
	for _, key := range []string{"self", "operator", "ed25519", id} {
		b.kuboMatch("name/publish?arg="+path+"&key="+key, "no key by the given name")
		b.kuboMatch("key/sign?key="+key, "no key by the given name", "data")
		b.kuboMatch("key/rm?arg="+key, "no key named|cannot remove")
		b.kuboMatch("key/rename?arg="+key+"&arg=mine", "no key named|cannot rename")
	}
	b.kuboMatch("name/publish?arg="+path, "no key by the given name")
	b.kuboMatch("name/resolve", "^400")
	b.kuboMatch("name/resolve?arg="+id, "needs the scope read")
	b.kuboMatch("key/gen?arg=mine&local=true", "needs the scope node")
	b.kuboMatch("key/gen?arg=my+site", "invalid label")
	b.kuboMatch("key/gen?arg=mine&type=rsa&size=8192", "at most 4096")
	b.kuboMatch("key/import?arg=mine", "^500", strings.Repeat("x", api.MaxNameKeyBytes+1))
	b.kuboMatch("key/ls", `^200 {"Keys":\[\]}`)
}

// testKeyAdoption moves a key through another peer than the one that has it.
func testKeyAdoption(t *testing.T, node, admin tenant, root api.Cid) {
	ctx, path := t.Context(), "/ipfs/"+root.String()+"/page"
	id := node.kuboMatch("key/gen?arg=site", keyIDPattern)
	const sequence = 1 << 60
	node.kuboMatch(fmt.Sprintf("name/publish?key=site&ttl=7s&resolve=false&sequence=%d&arg=%s", uint64(sequence), path), id)
	request := api.NameAdoption{Peer: must(node.ID(ctx))(t).ID, Label: "site"}
	for key, want := range map[string]api.Code{"self": api.CodeInvalid, "absent": api.CodeNotFound} {
		_, err := admin.AdoptName(ctx, api.NameAdoption{Peer: request.Peer, Label: "site", Key: key})
		wantCode(t, key, err, want)
	}
	must(admin.CreateOwnedName(ctx, "site"))(t)
	_, err := admin.AdoptName(ctx, request)
	wantCode(t, "a label in use", err, api.CodeConflict)
	connectAs(t, node.peer, api.Token{}).kuboMatch("key/sign?key=site", id, "the node's key keeps its label")
	admin.kuboMatch("key/rm?arg=site", "^200")

	name := must(admin.AdoptName(ctx, request))(t)
	if name.Name != "/ipns/"+id || string(name.Path) != path || name.TTLSeconds != 7 || name.Sequence <= sequence || name.Pinned {
		t.Errorf("adopted as %+v", name)
	}
	node.kuboMatch("key/ls?encoding=text", "^200 self\n$")
	_, err = node.PublishName(ctx, "site", api.NameUpdate{Cid: root})
	wantCode(t, "a token for node keys must not start another name", err, api.CodeForbidden)
	if got := must(admin.PublishName(ctx, "site", api.NameUpdate{Cid: root, Previous: name.Path}))(t); string(got.Name) != name.Name {
		t.Errorf("POST /names/site published %+v", got)
	}
	node.kuboMatch("name/resolve?nocache=true&arg="+id, root.String()+`"`)

	name = must(admin.PublishOwnedName(ctx, api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + root.String()), Pin: true}}))(t)
	must(admin.PublishName(ctx, "site", api.NameUpdate{Cid: root, Previous: name.Path}))(t)
	if name = must(admin.OwnedName(ctx, "site"))(t); !name.Pinned {
		t.Errorf("POST /names/site ended the pinning of %+v", name)
	}
}

// testKeysOfSubstitute sends commands as a load balancer does while the peer with the node keys is down.
func testKeysOfSubstitute(t *testing.T, node, admin tenant, path string) {
	node.kuboMatch("key/gen?arg=twin", keyIDPattern)
	owned := admin.kuboMatch("key/gen?arg=owned&local=false", keyIDPattern)
	call := func(c tenant, command string) (int, string) {
		return c.call(c.peer.Proxy, "POST", "/api/v0/"+command, "", "X-Cluster-Node-Keys", "off")
	}
	publish := "name/publish?resolve=false&arg=" + path
	for _, c := range []tenant{node, admin} {
		for _, command := range []string{publish, publish + "&key=self", publish + "&key=twin", "key/gen?arg=new",
			"key/rm?arg=owned", "key/rename?arg=owned&arg=other"} {
			if status, text := call(c, command); status == 200 || !strings.Contains(text, "node keys") {
				t.Errorf("%s: %d %s", command, status, text)
			}
		}
	}
	for _, command := range []string{publish + "&key=owned", "key/ls"} {
		if _, text := call(admin, command); !strings.Contains(text, owned) || strings.Contains(text, "twin") {
			t.Errorf("%s: %s", command, text)
		}
	}
}

// testPinsetKey loses, restores and replaces the key of the publication in a customer's namespace.
func testPinsetKey(t *testing.T, customer tenant) {
	ctx, admin := t.Context(), adminIn(t, customer.peer, customer.token.Namespace)
	await := func(want api.Publication) {
		eventually(t, "the name points to the index", func() bool {
			p := must(admin.PublishPinset(ctx))(t)
			name, _ := admin.OwnedName(ctx, want.Name)
			return p.RandomKey && name.Manager != "" && string(name.Path) == "/ipfs/"+p.Root.String()
		})
	}
	first := must(admin.PublishPinset(ctx))(t)
	await(first)
	customer.kuboMatch("key/ls", `^200 {"Keys":\[\]}`)
	key := must(admin.ExportOwnedName(ctx, first.Name))(t)
	must(0, admin.RemoveOwnedName(ctx, first.Name))(t)
	if got := must(admin.ImportOwnedName(ctx, api.NameImport{Label: "restored", Key: key.Key}))(t); got.Manager == "" || got.Pinned {
		t.Errorf("the customer could export or publish %+v", got)
	}
	await(first)
	await(must(admin.RekeyPinset(ctx))(t))
	_, err := admin.OwnedName(ctx, first.Name)
	wantCode(t, "the old name", err, api.CodeNotFound)
}
