package remote

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// A cluster that is slow to send a block does not lack it, also right after a miss.
func TestSlowCluster(t *testing.T) {
	contents := map[string]string{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // otherwise the server does not notice the cancellation
		fail := func(message string) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = fmt.Fprintf(w, `{"Type":"error","Message":%q}`, message)
		}
		switch content, stat := contents[r.URL.Query().Get("arg")], path.Base(r.URL.Path) == "stat"; {
		case content == "refused", content == "absent" && stat:
			fail("ipld: could not find it")
		case content == "on a silent peer" && stat:
			fail("a peer does not answer")
		case stat:
			_, _ = io.WriteString(w, `{"Size":4}`)
		case content == "slow":
			if backoff.Sleep(r.Context(), 400*time.Millisecond) {
				_, _ = io.WriteString(w, content)
			}
		default:
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	n, err := New(Config{URL: server.URL}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.operations.admit()
	defer n.operations.close()
	n.transport.cluster.Store(true)
	tests := []struct {
		content string
		want    api.Code
	}{{"refused", api.CodeNotFound}, {"slow", ""}, {"absent", api.CodeNotFound}, {"on a silent peer", api.CodeUnavailable}}
	cids := make([]cid.Cid, len(tests))
	for i, test := range tests {
		if cids[i], err = (cid.V1Builder{Codec: cid.Raw, MhType: 0x12, MhLength: -1}).Sum([]byte(test.content)); err != nil {
			t.Fatal(err)
		}
		contents[cids[i].String()] = test.content
	}
	for i, test := range tests {
		if _, err := n.LocalBlock(t.Context(), cids[i]); api.CodeOf(err) != test.want {
			t.Errorf("a block that is %s: %v", test.content, err)
		}
	}
}

// Pinning again overrides a cluster's report of a broken pin, even a report that is in flight.
func TestRepairedInCluster(t *testing.T) {
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: 0x12, MhLength: -1}.Sum([]byte("lost"))
	if err != nil {
		t.Fatal(err)
	}
	meanwhile := func() {}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "ls":
			_, _ = fmt.Fprintf(w, `{"Keys":{%q:{"Type":"recursive","Name":%q}}}`, c, clusterPinName)
		case "add":
			_, _ = fmt.Fprintf(w, `{"Pins":[%q]}`, c)
		case "verify":
			meanwhile()
			_, _ = fmt.Fprintf(w, `{"Cid":%q}`, c)
		}
	}))
	defer server.Close()
	n, err := New(Config{URL: server.URL}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.operations.admit()
	defer n.operations.close()
	n.transport.cluster.Store(true)
	pin := api.Pin{Cid: api.NewCid(c), PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
	mend := func() {
		if err := n.Fetch(t.Context(), pin, nil, nil, nil); err != nil {
			t.Error(err)
		}
	}
	check := func(when string, want cid.Cid) {
		t.Helper()
		if missing, err := n.Check(t.Context(), pin, 0, nil); err != nil || missing != want {
			t.Errorf("%s: %s is missing, %v", when, missing, err)
		}
	}
	check("at first", c)
	n.pinAudit.cachedUntil = time.Now().Add(time.Hour) // keep the result cached
	mend()
	check("mended", cid.Undef)
	n.pinAudit.cachedUntil = time.Time{}
	check("lost again", c)
	n.pinAudit.cachedUntil, meanwhile = time.Time{}, mend
	check("mended meanwhile", cid.Undef)
}

// Kubo reports a missing block at once, so a timeout must not be taken for one.
func TestSlowKuboDeniesNoBlock(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // otherwise the server does not notice the cancellation
		<-r.Context().Done()
	}))
	defer server.Close()
	n, err := New(Config{URL: server.URL}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.operations.admit()
	defer n.operations.close()
	n.quickTimeout = time.Millisecond
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: 0x12, MhLength: -1}.Sum([]byte("on a slow disk"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.LocalBlock(t.Context(), c); api.CodeOf(err) != api.CodeUnavailable || errors.Is(err, api.ErrNotFound) {
		t.Errorf("code %s: %v", api.CodeOf(err), err)
	}
}
