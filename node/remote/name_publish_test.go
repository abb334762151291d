package remote

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ipfs/kubo/client/rpc"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

func TestPublishContinuesNewestRecord(t *testing.T) {
	key, _, _ := crypto.GenerateEd25519Key(nil) // neither call can fail
	id, _ := peer.IDFromPrivateKey(key)
	record, err := ipnsrecord.Sign(key, "/ipfs/bafkqaaa", 7, time.Now().Add(time.Hour), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { // answers key/list and routing/get
		fmt.Fprintf(w, `{"Keys":[{"Name":"site","Id":%q}],"Extra":%q}`, id, base64.StdEncoding.EncodeToString(record))
	}))
	defer node.Close()
	n := withStub(t, &stubKubo{})
	if n.rpc, err = rpc.NewURLApiWithClient(node.URL, node.Client()); err != nil {
		t.Fatal(err)
	}
	for query, want := range map[string]string{"key=site": "8", "k=" + id.String(): "8", "key=site&sequence=20": "20", "key=other": ""} {
		r := httptest.NewRequest(http.MethodPost, "/api/v0/name/publish?"+query, nil)
		if n.continueSequence(r); r.URL.Query().Get("sequence") != want {
			t.Errorf("%s became %s, want the sequence %q", query, r.URL.RawQuery, want)
		}
	}
}
