package node

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
)

// pausedBody runs a function when it is read, and is empty.
type pausedBody func()

func (p pausedBody) Read([]byte) (int, error) {
	p()
	return 0, io.EOF
}

// putWithPause uploads data with an RPC command, and calls pause before the end of the body.
func putWithPause(t *testing.T, n *Node, command string, data []byte, pause func()) {
	t.Helper()
	body, kind := upload(t, data)
	r := httptest.NewRequest(http.MethodPost, "/api/v0/"+command,
		io.MultiReader(io.LimitReader(body, int64(body.Len()-10)), pausedBody(pause), body))
	r.Header.Set("Content-Type", kind)
	w := httptest.NewRecorder()
	if n.RPC().ServeHTTP(w, r); w.Code != http.StatusOK {
		t.Fatalf("%s: %d %s", command, w.Code, w.Body)
	}
}

const rawDagPut = "dag/put?input-codec=raw&store-codec=raw"

func TestGCDuringSlowPuts(t *testing.T) {
	n := start(t, testConfig(t))
	for _, command := range []string{"block/put", rawDagPut, "dag/import?pin-roots=false"} {
		if err := n.PutBlocks(t.Context(), []blocks.Block{rawBlock(t, []byte("garbage"))}); err != nil {
			t.Fatal(err)
		}
		putWithPause(t, n, command, []byte("\x11\xa2\x65roots\x80\x67version\x01"), func() { // an empty CAR
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if err := n.GC(ctx, nil); err != nil {
				t.Errorf("GC during %s: %v", command, err)
			}
		})
	}
}

func TestLeaseProtectsPuts(t *testing.T) {
	n, ctx := start(t, testConfig(t)), testContext(t)
	for _, command := range []string{"block/put", rawDagPut} {
		fresh, stored := rawBlock(t, []byte("fresh")), rawBlock(t, []byte("stored before the lease"))
		putWithPause(t, n, command, stored.RawData(), func() {})
		release, err := n.Lease(ctx)
		if err != nil {
			t.Fatal(err)
		}
		putWithPause(t, n, command, stored.RawData(), func() {})
		putWithPause(t, n, command, fresh.RawData(), func() {})
		for _, leased := range []bool{true, false} {
			if err := n.GC(ctx, nil); err != nil {
				t.Fatal(err)
			}
			for _, b := range []blocks.Block{fresh, stored} {
				if _, err := n.ops.open.read(ctx, b.Cid()); (err == nil) != leased {
					t.Errorf("%s, leased %t: reading %q after GC: %v", command, leased, b.RawData(), err)
				}
			}
			release()
		}
	}
}
