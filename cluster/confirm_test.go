package cluster

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Before refusing a request the leader confirms its leadership, which costs a log entry. A thousand
// concurrent refusals, or a tight loop, cost only a few.
func TestRefusalsDoNotFillTheLog(t *testing.T) {
	join := func(c *Cluster) error {
		_, err := c.Join(context.Background(), api.JoinRequest{Credential: "bad", Protocol: api.RPCProtocol, Time: time.Now(),
			Member: api.Member{ID: testPeer(50), Name: "new"}})
		return err
	}
	for name, refused := range map[string]func(*Cluster) error{
		"a bad token": join,
		"an update of nothing": func(c *Cluster) error {
			_, err := c.Pin(context.Background(), pinRequest(testCid(1), api.PinOptions{PinUpdate: testCid(2)}))
			return err
		},
		"a past expiry": func(c *Cluster) error {
			_, err := c.Allocate(context.Background(), api.PinOptions{ExpireAt: time.Unix(1, 0)})
			return err
		},
		"a standing": func(c *Cluster) error {
			standing, err := c.Standing(context.Background(), testPeer(50))
			if err == nil && !standing.Member {
				err = api.Errorf(api.CodeNotFound, "no member")
			}
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.reading = 5 * time.Millisecond
			before := w.index
			var asking sync.WaitGroup
			for range 1000 {
				asking.Go(func() {
					switch code := api.CodeOf(refused(w.cluster)); code {
					case api.CodeForbidden, api.CodeNotFound, api.CodeInvalid:
					default:
						t.Errorf("%s: refused with %q", name, code)
					}
				})
			}
			asking.Wait()
			if cost := w.index - before; cost == 0 || cost > 3 {
				t.Errorf("%s: a thousand at once cost %d entries", name, cost)
			}
			before = w.index
			begun := time.Now()
			for range 100 {
				_ = refused(w.cluster)
			}
			if most := uint64(time.Since(begun)/(100*time.Millisecond)) + 1; w.index-before > most || time.Since(begun) < 5*time.Second {
				t.Errorf("%s: a hundred one after the other cost %d entries in %s", name, w.index-before, time.Since(begun))
			}
		})
	}
}
