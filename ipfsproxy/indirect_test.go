package ipfsproxy

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// TestIndirect compares Kubo's and the proxy's lists of indirect pins.
func TestIndirect(t *testing.T) {
	alone, behind, cluster := newKubo(t), newKubo(t), newFakeCluster()
	kubo := httptest.NewServer(alone.handler)
	defer kubo.Close()
	proxy := httptest.NewServer(New(Deps{Service: cluster, Replacements: cluster, Adder: kuboAdder{behind.api}, Node: behind.handler, HoldOff: cluster.lease}, Config{}))
	defer proxy.Close()
	isDir := func() files.Directory {
		return files.NewMapDirectory(map[string]files.Node{"d": files.NewMapDirectory(map[string]files.Node{"empty": files.NewBytesFile(nil)})})
	}
	added := send(t, kubo, http.MethodPost, "/api/v0/add?quieter=true", nil, isDir)
	events := strings.Split(strings.TrimSpace(added.body), "\n")
	_, rest, _ := strings.Cut(events[len(events)-1], `"Hash":"`)
	text, _, _ := strings.Cut(rest, `"`)
	top, child := decode(t, text), decode(t, emptyFile)
	cluster.pins[top.Cid] = api.Pin{Cid: top, Type: api.TypeData}
	cluster.below = map[cid.Cid]api.Cid{child.Cid: top}
	for _, target := range []string{
		"arg=" + emptyFile, "arg=" + emptyFile + "&type=indirect", "arg=" + emptyFile + "&type=all&stream=true&names=true",
		"arg=" + emptyFile + "&encoding=text", "arg=" + emptyFile + "&encoding=text&quiet=true", "arg=" + emptyFile + "&cid-base=base32",
		"arg=" + emptyFile + "&type=recursive", "arg=" + emptyFile + "&type=direct", "arg=" + top.String() + "&type=indirect", "arg=" + emptyDir,
		"type=indirect", "type=indirect&stream=true", "type=indirect&encoding=text", "type=indirect&name=x", "type=recursive", "encoding=text", "stream=true", "name=x",
	} {
		want := send(t, kubo, http.MethodPost, "/api/v0/pin/ls?"+target, nil, nil)
		got := send(t, proxy, http.MethodPost, "/api/v0/pin/ls?"+target, nil, nil)
		if sortedLines(got) != sortedLines(want) {
			t.Errorf("%s: got\n%s\nwant\n%s", target, got, want)
		}
	}
}

// sortedLines sorts a response's lines, because Kubo lists pins in any order.
func sortedLines(r reply) string {
	return strings.Join(slices.Sorted(strings.SplitSeq(r.String(), "\n")), "\n")
}

func decode(t *testing.T, text string) api.Cid {
	t.Helper()
	c, err := api.DecodeCid(text)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return c
}

// Without a client timeout, a search still times out and explains how to search longer.
func TestLongSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		cluster.stuck = true
		p := &proxy{deps: Deps{Service: cluster}}
		if _, err := p.findRoots(t.Context(), []api.Cid{decode(t, emptyFile)}); err == nil || !strings.Contains(err.Error(), "--timeout") {
			t.Errorf("the search ended with %v", err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := p.findRoots(ctx, []api.Cid{decode(t, emptyFile)}); err == nil || strings.Contains(err.Error(), "--timeout") {
			t.Errorf("the search of a client that is gone ended with %v", err)
		}
	})
}
