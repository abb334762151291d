//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// proxied sends a request to the peer's proxy and returns the formatted response.
func (p *testPeer) proxied(target, upload string) string {
	p.t.Helper()
	answer, err := roundTrip(p.t.Context(), fmt.Sprintf("http://127.0.0.1:%d", p.ports.proxy), proxied{method: "POST", target: target, upload: upload})
	if err != nil {
		p.t.Fatalf("%s: %v", target, err)
	}
	return answer
}

// mfsPin returns the pin of one peer's MFS tree as another peer sees it, or a zero pin.
func mfsPin(ctx context.Context, from, of *testPeer) (api.Pin, error) {
	for pin, err := range from.rest.Allocations(ctx, api.PinFilter{Meta: map[string]string{api.MetaFilesOf: of.id.String()}}) {
		if err != nil || pin.IsFiles() {
			return pin, err
		}
	}
	return api.Pin{}, nil
}

// Files written to a peer's MFS survive the loss of that peer.
func TestMFSSurvivesPeerLoss(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	writer, other := c.peers[0], c.peers[1]
	writer.proxied("files/write?arg=/folder/note&create=true&parents=true", "a note of a user")
	whole := func(ctx context.Context) error {
		pin, err := mfsPin(ctx, other, writer)
		if err != nil || !pin.Cid.Defined() {
			return fmt.Errorf("the files have no pin yet: %w", err)
		}
		status, err := other.rest.Status(ctx, pin.Cid, false)
		if err != nil {
			return err
		}
		pinned := 0
		for _, short := range status.PeerMap {
			if short.Status == api.StatusPinned {
				pinned++
			}
		}
		if pinned < 2 {
			return fmt.Errorf("%d peers have the files", pinned)
		}
		return nil
	}
	eventually(t, time.Minute, "the files have two replicas", whole)
	pin, err := mfsPin(t.Context(), other, writer)
	if err != nil {
		t.Fatal(err)
	}
	if list := other.proxied("pin/ls", ""); strings.Contains(list, pin.Cid.String()) {
		t.Errorf("pin ls shows the files of a peer: %s", list)
	}
	_, rest, _ := strings.Cut(writer.proxied("id", ""), `"ID":"`)
	node, _, _ := strings.Cut(rest, `"`)
	writer.kill()
	for _, peer := range c.peers[1:] {
		if got := peer.proxied("cat?arg="+pin.Cid.String()+"/"+node+"/folder/note", ""); !strings.Contains(got, "a note of a user") {
			t.Errorf("the file cannot be read without its writer: %s", got)
		}
	}
	writer.startReady()
	writer.proxied("files/rm?arg=/folder&recursive=true", "")
	eventually(t, time.Minute, "nothing is kept of no files", func(ctx context.Context) error {
		if pin, err := mfsPin(ctx, other, writer); err != nil || pin.Cid.Defined() {
			return fmt.Errorf("%s is pinned, %w", pin.Cid, err)
		}
		return nil
	})
}
