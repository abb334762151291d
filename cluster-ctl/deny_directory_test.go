package main

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// shopPeer has a site whose root and signin have an index.html, and whose directory files has none.
func shopPeer() (peer *denyingPeer, dir, page api.Cid) {
	dir, page, files := sumOf([]byte("dir")), sumOf([]byte("page")), sumOf([]byte("files"))
	return &denyingPeer{rules: map[api.Cid]*api.DenyRule{}, paths: map[string]api.Cid{
		"/ipns/shop.example": dir, "/ipns/shop.example/signin": dir, "/ipfs/" + files.String() + "/signin": dir,
		"/ipfs/" + dir.String(): dir, "/ipfs/" + dir.String() + "/index.html": page, "/ipns/shop.example/signin/index.html": page,
		"/ipns/shop.example/files": files, "/ipfs/" + files.String() + "/": files}}, dir, page
}

func TestDenyOfADirectoryOutlastsTheNextVersion(t *testing.T) {
	_, dir, page := shopPeer()
	files, signin := sumOf([]byte("files")), reported.RuleCid("/ipns/shop.example/signin")
	for address, want := range map[string][]api.Cid{
		"https://shop.example/signin/":                       {dir, page, signin},
		"/ipns/shop.example/signin":                          {dir, page, signin},
		"shop.example/files/":                                {files, reported.RuleCid("/ipns/shop.example/files")},
		"shop.example/signin/index.html":                     {page},
		"shop.example":                                       {dir, page, reported.RuleCid("/ipns/shop.example")},
		"/ipfs/" + files.String() + "/signin/":               {dir, page},
		"https://" + dir.String() + ".ipfs.gateway.example/": {dir, page},
		dir.String():                                         {dir},
	} {
		for _, undo := range []string{address, want[0].String()} {
			peer, _, _ := shopPeer()
			if _, out := peer.run(t, "deny add --dry-run", address); len(peer.rules) > 0 || strings.Count(out, "\nwould also deny ")+strings.Count(out, "would deny ") != len(want) {
				t.Errorf("%s: a dry run adds %d rules: %s", address, len(peer.rules), out)
			}
			code, out := peer.run(t, "deny add --reason phishing", address)
			for _, id := range want {
				if code != exitOK || peer.rules[id] == nil || len(peer.rules) != len(want) {
					t.Errorf("%s: exit code %d, %d rules, want one for %s: %s", address, code, len(peer.rules), id, out)
				}
			}
			code, out = peer.run(t, "deny rm", undo)
			if delete(peer.rules, reported.RuleCid("/ipns/shop.example")); code != exitOK || len(peer.rules) > 0 { // only its address removes a name's rule
				t.Errorf("%s: deny rm %s leaves %d rules: %s", address, undo, len(peer.rules), out)
			}
		}
	}
}

func TestDenyOfADirectoryLeavesTheRuleOfItsPage(t *testing.T) {
	peer, dir, page := shopPeer()
	peer.run(t, "deny add --reason malware", page)
	for _, undo := range []string{"shop.example/signin/", dir.String()} {
		peer.run(t, "deny add --reason", strings.Repeat("é", api.MaxDenyReason/2), "shop.example/signin/")
		for _, rule := range peer.rules {
			if len(rule.Reason) > api.MaxDenyReason {
				t.Errorf("the reason has %d bytes", len(rule.Reason))
			}
		}
		peer.run(t, "deny rm", undo)
		if delete(peer.rules, dir); len(peer.rules) != 1 || peer.rules[page] == nil || peer.rules[page].Reason != "malware" {
			t.Errorf("after deny rm %s: %v", undo, peer.rules)
		}
	}
}

func TestPageOfTwoDeniedDirectoriesOutlastsEither(t *testing.T) {
	peer, dir, page := shopPeer()
	other := sumOf([]byte("other"))
	peer.paths["/ipns/shop.example/pay"], peer.paths["/ipfs/"+other.String()+"/index.html"] = other, page
	peer.run(t, "deny add --reason phishing", "shop.example/signin/")
	peer.run(t, "deny add --reason fraud", "shop.example/pay/")
	if code, out := peer.run(t, "deny rm", dir.String()); code != exitOK || peer.rules[dir] != nil || peer.rules[page] == nil {
		t.Errorf("exit code %d, rules %v: %s", code, peer.rules, out)
	}
}
