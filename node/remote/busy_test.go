package remote

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/client/rpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const testPeer = "12D3KooWRzCqQ1YDQCmK2nnxoeDcXiHQEqz74jeuY2UyqHswXNgU"

// stubKubo answers the commands of a health check in memory.
type stubKubo struct {
	blocked []string // commands that get no response
	verify  string   // the response to pin/verify
}

func (k *stubKubo) RoundTrip(r *http.Request) (*http.Response, error) {
	command := strings.TrimPrefix(r.URL.Path, "/api/v0/")
	if slices.Contains(k.blocked, command) {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	arg := r.URL.Query().Get("arg")
	switch {
	case command == "version":
		_, _ = io.WriteString(w, `{"Version":"0.43.1"}`)
	case command == "id":
		_, _ = fmt.Fprintf(w, `{"ID":%q}`, testPeer)
	case command == "pin/ls" && arg == ownerMarker.String():
		_, _ = fmt.Fprintf(w, `{"Keys":{%q:{"Name":%q}}}`, arg, api.NoteOwner+testPeer+" repository")
	case command == "pin/ls":
		_, _ = fmt.Fprintf(w, `{"Keys":{%q:{"Name":%q}}}`, arg, clusterPinName)
	case command == "pin/verify":
		_, _ = io.WriteString(w, k.verify)
	case command == "repo/stat":
		_, _ = io.WriteString(w, `{"RepoSize":1,"StorageMax":10}`)
	case command == "block/stat":
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = fmt.Fprintf(w, `{"Message":"ipld: could not find %s","Type":"error"}`, arg)
	}
	return w.Result(), nil
}

func withStub(t *testing.T, k *stubKubo) *Node {
	t.Helper()
	owner, err := peer.Decode(testPeer)
	if err != nil {
		t.Fatal(err)
	}
	n, err := New(Config{URL: "http://node", Owner: owner}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if n.rpc, err = rpc.NewURLApiWithClient("http://node", &http.Client{Transport: k}); err != nil {
		t.Fatal(err)
	}
	n.operations.admit()
	t.Cleanup(n.operations.close)
	return n
}

// A node whose pinner is locked still serves blocks, and is up. One whose blockstore hangs is down.
func TestBusyIsNotDown(t *testing.T) {
	for _, c := range []struct {
		blocked []string
		down    bool
	}{
		{[]string{"pin/ls"}, false},
		{[]string{"repo/stat"}, false},
		{[]string{"pin/ls", "repo/stat"}, false},
		{[]string{"pin/ls", "block/stat"}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			k := &stubKubo{}
			n := withStub(t, k)
			if err := n.checkHealth(t.Context()); err != nil {
				t.Fatal(err)
			}
			k.blocked = c.blocked
			for start := time.Now(); time.Since(start) < 2*time.Minute; time.Sleep(time.Second) {
				_ = n.checkHealth(t.Context())
				free, err := n.Free(t.Context())
				id, _ := n.RepoID(t.Context())
				if errors.Is(err, api.ErrNodeAway) != c.down || !c.down && (err != nil || free != 9 || id != "repository") {
					t.Fatalf("%v blocked: %d bytes free in repository %q, %v", c.blocked, free, id, err)
				}
			}
		})
	}
}

// A peer that starts while its node is busy waits for the node, and does not report it as down.
func TestBusyAtStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &stubKubo{blocked: []string{"pin/ls"}}
		n := withStub(t, k)
		if err := n.checkHealth(t.Context()); err == nil || errors.Is(err, api.ErrNodeAway) || !strings.Contains(err.Error(), "busy") {
			t.Errorf("while the owner cannot be read: %v", err)
		}
		k.blocked = nil
		if err := n.checkHealth(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// A pin is complete in a cluster only if the cluster says so: its list may have been cut.
func TestTruncatedVerify(t *testing.T) {
	root, err := cid.V1Builder{Codec: cid.Raw, MhType: 0x12, MhLength: -1}.Sum([]byte("pinned"))
	if err != nil {
		t.Fatal(err)
	}
	for listed, want := range map[cid.Cid]bool{root: true, ownerMarker: false} {
		n := withStub(t, &stubKubo{verify: fmt.Sprintf(`{"Cid":%q,"Ok":true}`, listed)})
		n.transport.cluster.Store(true)
		complete, missing, err := n.Complete(t.Context(), api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: api.ModeRecursive}})
		if complete != want || missing.Defined() || (err == nil) != want {
			t.Errorf("complete is %v, missing %v, %v; want %v", complete, missing, err, want)
		}
	}
}
