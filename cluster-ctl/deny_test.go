package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// denyingPeer has deny rules, and one page. Like release 0.4, it cannot search or deny names.
type denyingPeer struct {
	rules   map[api.Cid]*api.DenyRule
	page    api.Cid
	paths   map[string]api.Cid // if set, it resolves these instead, and can deny names
	unpins  int
	columns int
}

func (d *denyingPeer) run(t *testing.T, args ...any) (code int, output string) {
	mux, capabilities := http.NewServeMux(), api.Capabilities{}
	handle := func(method, path string, serve func(*json.Encoder, api.Cid, *http.Request)) {
		capabilities.Routes = append(capabilities.Routes, api.RouteCapability{Method: method, Path: path, Parameters: []string{"reason", "address", "name"}})
		mux.HandleFunc(method+" "+path, func(w http.ResponseWriter, r *http.Request) {
			id, _ := api.ParseCid(r.PathValue("cid"))
			serve(json.NewEncoder(w), id, r)
		})
	}
	handle("GET", "/capabilities", func(w *json.Encoder, _ api.Cid, _ *http.Request) { _ = w.Encode(capabilities) })
	handle("POST", "/denylist/{cid}", func(w *json.Encoder, id api.Cid, r *http.Request) {
		d.rules[id] = &api.DenyRule{Cid: id, Reason: r.FormValue("reason")}
		_ = w.Encode(d.rules[id])
	})
	handle("DELETE", "/denylist/{cid}", func(_ *json.Encoder, id api.Cid, _ *http.Request) { delete(d.rules, id) })
	handle("GET", "/denylist", func(w *json.Encoder, _ api.Cid, _ *http.Request) {
		for rule := range maps.Values(d.rules) {
			_ = w.Encode(rule)
		}
		_ = w.Encode(map[string]bool{"end": true})
	})
	for _, method := range []string{"GET", "DELETE"} {
		handle(method, "/claims/{cid}", func(w *json.Encoder, id api.Cid, _ *http.Request) {
			if method == "DELETE" {
				d.unpins++
			}
			_ = w.Encode(api.Claimants{Cid: id, Rule: d.rules[id], Claims: []api.Claimant{{Namespace: "shop", Cid: id}}})
		})
	}
	if d.page.Defined() {
		handle("GET", "/deny-target", func(w *json.Encoder, _ api.Cid, r *http.Request) {
			_ = w.Encode(api.DenyTarget{Path: api.Path(r.FormValue("address")), Cid: d.page})
		})
	}
	if d.paths != nil {
		handle("POST", "/deny-name", func(w *json.Encoder, _ api.Cid, r *http.Request) {
			id := reported.RuleCid(r.FormValue("name"))
			d.rules[id] = &api.DenyRule{Cid: id, Name: r.FormValue("name"), Reason: r.FormValue("reason")}
			_ = w.Encode(d.rules[id])
		})
		capabilities.Routes = append(capabilities.Routes, api.RouteCapability{Method: "GET", Path: "/deny-target", Parameters: []string{"address"}})
		mux.HandleFunc("GET /deny-target", d.resolve)
	}
	server := httptest.NewServer(mux)
	defer server.Close()
	var out bytes.Buffer
	p := &program{Screen: show.Screen{Out: &out, Err: &out, Columns: func() int { return d.columns }}}
	code = p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, strings.Fields(fmt.Sprintln(args...))...))
	return code, out.String()
}

// resolve takes a CID with the path CID/ for a directory, and any other for a file.
func (d *denyingPeer) resolve(w http.ResponseWriter, r *http.Request) {
	address, _ := reported.Parse(r.FormValue("address"))
	if id, found := d.paths[string(address.Path)]; found {
		_ = json.NewEncoder(w).Encode(api.DenyTarget{Path: address.Path, Name: address.Name(), Cid: id})
		return
	}
	code := api.CodeInvalid
	if d.paths[strings.TrimSuffix(string(address.Path), "index.html")].Defined() {
		code = api.CodeNotFound
	}
	w.WriteHeader(code.HTTPStatus())
	fmt.Fprintf(w, `{"reason":%q,"message":"no such file"}`, code)
}

func TestDenyOfACidNeitherSearchesNorPrintsMore(t *testing.T) {
	peer, id := &denyingPeer{rules: map[api.Cid]*api.DenyRule{}}, sumOf([]byte("bad"))
	for _, encoding := range []string{"text", "json"} {
		code, added := peer.run(t, "--enc", encoding, "deny add --reason malware", id)
		if _, rule := peer.run(t, "--enc", encoding, "deny ls"); code != exitOK || added != rule {
			t.Errorf("exit code %d: got %q, want %q", code, added, rule)
		}
	}
	if code, out := peer.run(t, "deny claims", id); code != exitOK || strings.Count(out, "\n") != 1 {
		t.Errorf("exit code %d: %q", code, out)
	}
	peer.columns = 200
	for command, searches := range map[string]bool{"add --reason malware": false, "claims": false, "claims --search": true, "add --dry-run": true} {
		if code, out := peer.run(t, "deny", command, id); code != exitOK || !strings.Contains(out, "shop") || strings.Contains(out, "cannot search") != searches {
			t.Errorf("%s: exit code %d: %q", command, code, out)
		}
	}
}

func TestDenyLeavesOtherReportsAloneWhenASiteChanges(t *testing.T) {
	first, other := sumOf([]byte("first")), sumOf([]byte("other"))
	for _, page := range []string{"/ipns/shop.example/login", "/ipns/shop.example/" + strings.Repeat("é", 600)} {
		peer := &denyingPeer{rules: map[api.Cid]*api.DenyRule{other: {Cid: other, Reason: "phishing"}}}
		for _, peer.page = range []api.Cid{first, first, other} {
			peer.run(t, "deny add --reason phishing", page)
			peer.run(t, "deny unpin", page)
		}
		if peer.unpins != 2 || len(peer.rules) != 2 {
			t.Errorf("%d unpins and %d rules, want 2 of each", peer.unpins, len(peer.rules))
		}
		code, out := peer.run(t, "deny rm", page)
		if code != exitOK || peer.rules[first] != nil || peer.rules[other] == nil || !strings.Contains(out, "deny rm "+other.String()) {
			t.Errorf("exit code %d, rules %v: %s", code, peer.rules, out)
		}
	}
}
