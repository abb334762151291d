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
)

// A short timeout after a miss does not prolong the period of short timeouts.
func TestSlowCluster(t *testing.T) {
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
	n.transport.cluster.Store(true)
	before := time.Now().UnixNano()
	n.lastMiss.Store(before)
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: 0x12, MhLength: -1}.Sum([]byte("on its way"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.LocalBlock(t.Context(), c); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("a block that does not come: %v", err)
	}
	if n.lastMiss.Load() != before {
		t.Error("a block that did not come at once counts as another miss")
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
