package remote

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/kubo/client/rpc"
	"github.com/libp2p/go-libp2p/core/peer"
)

// slowForPeer is a Kubo that never answers a command about testPeer.
type slowForPeer struct{}

func (slowForPeer) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.Contains(r.URL.RawQuery, testPeer) {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	_, err := w.WriteString("{}")
	return w.Result(), err
}

func TestSlowCallDelaysNoOtherOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow, _ := peer.Decode(testPeer) // both are valid
		other, _ := peer.Decode("QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN")
		n := withStub(t, &stubKubo{})
		var err error
		if n.rpc, err = rpc.NewURLApiWithClient("http://node", &http.Client{Transport: slowForPeer{}}); err != nil {
			t.Fatal(err)
		}
		for _, blocked := range []func(context.Context){
			func(ctx context.Context) { _ = n.peering.listOrigin(ctx, peer.AddrInfo{ID: slow}) },
			func(ctx context.Context) { n.peering.unlistOrigins(ctx, 0) },
		} {
			var call sync.WaitGroup
			call.Go(func() { blocked(t.Context()) })
			synctest.Wait()
			began := time.Now()
			if err := n.peering.listOrigin(t.Context(), peer.AddrInfo{ID: other}); err != nil || time.Since(began) > 0 {
				t.Errorf("after %s: %v", time.Since(began), err)
			}
			call.Wait()
		}
	})
}
