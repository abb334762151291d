package pinsvc_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A host with many interfaces sends every address of its node, on every transport.
func TestOriginsAreHints(t *testing.T) {
	at := func(format string, k int) string { return fmt.Sprintf(format, k) + "/p2p/" + peerA.String() }
	var origins []string
	for k := range 10 {
		origins = append(origins, at("/ip4/127.0.0.1/tcp/%d", 1+k), at("/ip4/10.0.0.%d/tcp/4001", k))
	}
	best := []string{at("/ip4/1.2.3.%d/tcp/4001", 4), at("/dns4/node%d.example.com/udp/4001/quic-v1", 1)}
	origins = append(origins, best[0], best[0], best[1], "here", "/ip4/1.2.3.5/tcp/4001")
	body, err := json.Marshal(map[string]any{"cid": cidOf(1), "origins": origins})
	if err != nil {
		t.Fatal(err)
	}
	var got result
	if w := do(t, newFake(), "POST", "/pins", string(body), &got); w.Code != 202 {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	kept := got.Pin.Origins
	if len(kept) != api.MaxOrigins || !slices.Equal(kept[:2], best) || !strings.HasPrefix(kept[2], "/ip4/10.") || !strings.HasPrefix(kept[12], "/ip4/127.") {
		t.Errorf("kept %d origins, want %d, those first that most can reach: %q", len(kept), api.MaxOrigins, kept)
	}
}
