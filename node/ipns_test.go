package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A node without a DHT resolves the names it has published, also after a restart.
func TestOwnNames(t *testing.T) {
	config := testConfig(t)
	n, stop := startStoppable(t, config)
	root := add(t, n, []byte("named"), "raw-leaves=true").String()
	name := n.ID().String()
	if code, body := rpc(t, n, "name/resolve?nocache=true&arg="+name); code == http.StatusOK {
		t.Errorf("before it is published: %d %s", code, body)
	}
	code, body := rpc(t, n, "name/publish?allow-offline=true&arg=/ipfs/"+root)
	if code != http.StatusOK {
		t.Errorf("publish: %d %s", code, body)
	}
	for _, when := range []string{"at once", "after a restart"} {
		if code, body := rpc(t, n, "name/resolve?nocache=true&arg="+name); code != http.StatusOK || !strings.Contains(body, root) {
			t.Errorf("%s: %d %s", when, code, body)
		}
		stop()
		n, stop = startStoppable(t, config)
	}
	stop()
}

// publish points one of the node's IPNS names at root.
func publish(t *testing.T, n *Node, key, root string) (name string) {
	t.Helper()
	code, body := rpc(t, n, "name/publish?resolve=false&key="+key+"&arg=/ipfs/"+root)
	var published struct{ Name string }
	if err := json.Unmarshal([]byte(body), &published); err != nil || code != http.StatusOK {
		t.Fatalf("publish: %d %s", code, body)
	}
	return published.Name
}

func resolves(t *testing.T, when string, n *Node, name, root string) {
	t.Helper()
	if code, body := rpc(t, n, "name/resolve?nocache=true&arg="+name); code != http.StatusOK || !strings.Contains(body, root) {
		t.Errorf("%s: %d %s, want %s", when, code, body, root)
	}
}

// awaitConnected waits until the nodes are connected to one another.
func awaitConnected(t *testing.T, nodes ...*Node) {
	t.Helper()
	joinCluster(nodes...)
	for _, n := range nodes {
		for _, other := range nodes {
			if n != other {
				waitConnected(t, testContext(t), n, other.ID())
			}
		}
	}
}

const (
	firstRoot  = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
	secondRoot = "bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e"
)

// Members resolve a name published by another, even after it has stopped and even if they were
// offline when it was published.
func TestNamesOfOthers(t *testing.T) {
	a, stopA := startStoppable(t, testConfig(t))
	b, stopB := startStoppable(t, testConfig(t))
	late := start(t, testConfig(t))
	awaitConnected(t, a, b)
	name := publish(t, a, "self", firstRoot)
	resolves(t, "at the other", b, name, firstRoot)
	publish(t, a, "self", secondRoot)
	resolves(t, "what is new", b, name, secondRoot)
	stopA()
	resolves(t, "after its node is gone", b, name, secondRoot)
	if code, body := rpc(t, late, "name/resolve?nocache=true&arg="+name); code == http.StatusOK {
		t.Errorf("a node of no cluster knows it: %s", body)
	}
	awaitConnected(t, b, late)
	resolves(t, "at one that came later", late, name, secondRoot)
	stopB()
	resolves(t, "when it alone is left", late, name, secondRoot)
}

// A key shared by several nodes continues from the newest record of any of them.
func TestSharedKey(t *testing.T) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	a, stopA := startStoppable(t, testConfig(t))
	b, c := start(t, testConfig(t)), start(t, testConfig(t))
	awaitConnected(t, a, b, c)
	for _, n := range []*Node{a, b} {
		body, kind := upload(t, text)
		r := httptest.NewRequest(http.MethodPost, "/api/v0/key/import?format=pem-pkcs8-cleartext&arg=site", body)
		r.Header.Set("Content-Type", kind)
		w := httptest.NewRecorder()
		if n.RPC().ServeHTTP(w, r); w.Code != http.StatusOK {
			t.Fatalf("import the key: %d %s", w.Code, w.Body)
		}
	}
	name := publish(t, b, "site", firstRoot)
	for range 3 { // b has published once, and a several times since
		publish(t, a, "site", secondRoot)
		publish(t, a, "site", firstRoot)
	}
	stopA()
	publish(t, b, "site", secondRoot)
	resolves(t, "after the other node of the key is gone", c, name, secondRoot)
}
