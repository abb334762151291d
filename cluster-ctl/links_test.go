package main

import (
	"bytes"
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// linkedFiles is a cluster with one directory, in which each path resolves to a CID of its own.
type linkedFiles struct {
	*fakeCluster
}

func (linkedFiles) Resolve(_ context.Context, path api.Path) (api.Cid, error) {
	switch name := strings.TrimPrefix(string(path), "/ipfs/"+storedCid); {
	case name == "":
		return api.DecodeCid(storedCid)
	case slices.Contains([]string{"/a b", "/b", "/b.", "/c%20d", "/c d"}, name):
		return sumOf([]byte(name)), nil
	}
	return api.Cid{}, api.Errorf(api.CodeNotFound, "%s does not exist", path)
}

type linkedContent struct{ restapi.Content }

func (linkedContent) Stat(ctx context.Context, path api.Path) (api.Entry, error) {
	id, err := linkedFiles{}.Resolve(ctx, path)
	return api.Entry{Cid: id, Type: api.EntryFile}, err
}

func (l linkedContent) List(ctx context.Context, path api.Path, _ api.Page) iter.Seq2[api.Entry, error] {
	return func(yield func(api.Entry, error) bool) { yield(l.Stat(ctx, path)) }
}

func TestPastedLinks(t *testing.T) {
	cluster := linkedFiles{newFakeCluster()}
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{Content: linkedContent{}}))
	defer server.Close()
	run := func(command, link string) (code int, out, problems string) {
		var stdout, stderr bytes.Buffer
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &stdout, Err: &stderr}}
		code = p.run(t.Context(), strings.Fields("cluster-ctl --host "+server.URL+" "+command+" "+strings.ReplaceAll(link, "CID", storedCid)))
		return code, stdout.String(), stderr.String()
	}
	file := func(name string) string { return sumOf([]byte(name)).String() }
	for link, want := range map[string]string{
		"https://gw.example/ipfs/CID?filename=a":      storedCid,
		"<https://CID.ipfs.gw.example/a%20b>.":        file("/a b"),
		"ipfs://CID/a%20b#top":                        file("/a b"),
		"hxxps://gw[.]example/ipfs/CID/a%20b),":       file("/a b"),
		"https://gw.example/ipfs/CID/b.":              file("/b."),
		"ipfs://CID/c%20d":                            file("/c%20d"),
		"https://gw.example/ipfs/CID/absent":          "",
		"https://gw.example/ipfs/CID/...":             "",
		"/ipfs/CID/b/#absent":                         "",
		"/ipfs/CID/b/?":                               "",
		"/ipfs/CID/!":                                 "",
		"/ipfs/CID/#absent":                           "",
		"https://u:s3cr3t@shop.example/CID?k=s3cr3t":  "",
		"https://u:s3cr3t@gw.example/ipfs/x?k=s3cr3t": "",
	} {
		for _, command := range []string{"pin add", "ls"} {
			code, out, problems := run(command, link)
			if (code == exitOK) != (want != "") || !strings.HasPrefix(out, want) || strings.Contains(problems, "s3cr3t") {
				t.Errorf("%s %s: exit code %d, %q, %q", command, link, code, out, problems)
			}
		}
	}
	for _, command := range []string{"status", "pin ls", "recover", "pin rm"} {
		if code, out, _ := run(command, "https://gw.example/ipfs/CID/absent"); code == exitOK {
			t.Errorf("%s acted on the root: %q", command, out)
		}
		if code, out, problems := run(command, "<https://gw.example/ipfs/CID/>"); code != exitOK || !strings.Contains(out, storedCid) {
			t.Errorf("%s: exit code %d, %q, %q", command, code, out, problems)
		}
	}
}

func TestDownloadLinkIsRevokedByItsURL(t *testing.T) {
	var requests []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			requests = append(requests, path.Base(r.URL.Path))
			w.WriteHeader(http.StatusNoContent)
			return
		}
		_ = json.NewEncoder(w).Encode(api.Capabilities{Routes: []api.RouteCapability{{Method: http.MethodDelete, Path: "/download-links/{id}"}}})
	}))
	defer server.Close()
	for _, link := range []string{"12ab", "<https://api.example/download/a.zip?key=" + api.TokenPrefix + "12ab_34cd>."} {
		var out bytes.Buffer
		p := &program{Screen: show.Screen{Out: &out, Err: &out}}
		if code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "download-link", "revoke", link}); code != exitOK {
			t.Errorf("%s: exit code %d: %s", link, code, &out)
		}
	}
	if !slices.Equal(requests, []string{"12ab", "12ab"}) {
		t.Errorf("revoked %q", requests)
	}
}
