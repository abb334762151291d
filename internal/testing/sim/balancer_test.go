package sim

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/ipfsproxy"
	"github.com/holdfast-ipfs/holdfast/restapi/pinsvc"
)

// httpRequest sends one request to an API of a peer and returns the status and body.
func (c *Cluster) httpRequest(p *Peer, make func(*cluster.Cluster) http.Handler, method, target, body string) (status int, text string) {
	c.t.Helper()
	err := c.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		w := httptest.NewRecorder()
		make(via).ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)).WithContext(ctx))
		status, text = w.Code, w.Body.String()
		return nil
	})
	c.must(err)
	return status, text
}

// kuboAPI returns a peer's IPFS API proxy, without authentication.
func kuboAPI(via *cluster.Cluster) http.Handler {
	node := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) })
	return ipfsproxy.New(ipfsproxy.Deps{Service: via, Replacements: replace.Open("", via, slog.New(slog.DiscardHandler)), Node: node}, ipfsproxy.Config{})
}

// pinAdd returns the 'pin add' URL for the numbered content, with its origin.
func (c *Cluster) pinAdd(number int, options string) string {
	return "/api/v0/pin/add?arg=" + Cid(number).String() + "&origins=" + url.QueryEscape(c.Origin.addresses()[0].String()) + options
}

func pinningAPI(via *cluster.Cluster) http.Handler {
	return pinsvc.New(via, pinsvc.Config{Replacements: replace.Open("", via, slog.New(slog.DiscardHandler))})
}

// A client behind a load balancer reaches a different peer with each request and still sees its
// earlier writes (INV-MINE), although followers learn of commits late.
func TestBalancer(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		leader := c.Leader()
		for _, p := range c.others(leader) {
			c.net.degrade(leader.ID, p.ID, 0, 200*time.Millisecond)
		}
		peers, at := c.Peers(), 0
		next := func() *Peer { at++; return peers[at%len(peers)] }
		want := func(api func(*cluster.Cluster) http.Handler, method, target, body string, status int, shows string) {
			t.Helper()
			p := next()
			if got, text := c.httpRequest(p, api, method, target, body); got != status || !strings.Contains(text, shows) {
				c.fail("INV-MINE", "%s %s of %s: %d %s, want %d and %q", method, target, p.Name, got, text, status, shows)
			}
		}
		for round := range 8 {
			one, two := Cid(2*round).String(), Cid(2*round+1).String()
			const pin = "/api/v0/pin/"
			want(kuboAPI, "POST", c.pinAdd(2*round, ""), "", 200, one)
			want(kuboAPI, "POST", pin+"ls?arg="+one, "", 200, "recursive")
			want(kuboAPI, "POST", pin+"ls?type=recursive", "", 200, one)
			want(kuboAPI, "POST", pin+"rm?recursive=false&arg="+one, "", 500, "pinned recursively")
			want(kuboAPI, "POST", pin+"add?recursive=false&arg="+one, "", 500, "already pinned recursively")
			want(kuboAPI, "POST", pin+"update?arg="+one+"&arg="+two, "", 200, two)
			want(kuboAPI, "POST", pin+"ls?arg="+one, "", 500, "not pinned")
			want(kuboAPI, "POST", pin+"rm?arg="+two, "", 200, two)
			want(kuboAPI, "POST", pin+"ls?type=recursive", "", 200, "{}")

			const anyStatus = "/pins?status=queued,pinning,pinned,failed"
			want(pinningAPI, "POST", "/pins", fmt.Sprintf(`{"cid":%q}`, one), 202, one)
			want(pinningAPI, "GET", "/pins/"+one, "", 200, one)
			want(pinningAPI, "GET", anyStatus, "", 200, one)
			want(pinningAPI, "POST", "/pins/"+one, fmt.Sprintf(`{"cid":%q}`, two), 202, two)
			want(pinningAPI, "GET", anyStatus+"&cid="+one, "", 200, `"count":0`)
			want(pinningAPI, "DELETE", "/pins/"+two, "", 202, "")
			want(pinningAPI, "GET", "/pins/"+two, "", 404, "")
		}
	})
}

// 'pin add' returns once the required number of peers have the content. If the client gives up, the
// pin stays, and a direct pin becomes direct again.
func TestPinAddWaits(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		const number, other = originContent + 1, originContent + 2
		via := c.Follower()
		want := func(target string, status int, shows ...string) {
			t.Helper()
			got, text := c.httpRequest(via, kuboAPI, "POST", target, "")
			for _, part := range shows {
				if got != status || !strings.Contains(text, part) {
					t.Errorf("%s: %d %s, want %d and %q", target, got, text, status, part)
				}
			}
		}
		have := func(number int) (peers int) {
			for _, p := range c.Peers() {
				if c.status(via, p, number).Status == api.StatusPinned {
					peers++
				}
			}
			return peers
		}
		begun := time.Now()
		want(c.pinAdd(number, "&replication=2&timeout=5s"), 500, "context deadline exceeded", Cid(number).String()+" stays in the pinset")
		if took := time.Since(begun); took < 4*time.Second || took > 5*time.Second {
			t.Errorf("it waited for %s", took)
		}
		want("/api/v0/pin/ls?arg="+Cid(number).String(), 200, "recursive")
		c.Publish(number)
		want(c.pinAdd(number, "&replication=2&progress=true"), 200, `"Progress":1`, `"Pins":`)
		if n := have(number); n < 2 {
			t.Errorf("%d peers have it", n)
		}
		want(c.pinAdd(other, "&recursive=false&timeout=1s"), 500, "stays in the pinset")
		want(c.pinAdd(other, "&timeout=1s"), 500, "is still pinned directly")
		want("/api/v0/pin/ls?arg="+Cid(other).String(), 200, "direct")
		want("/api/v0/pin/update?timeout=1s&arg="+Cid(number).String()+"&arg="+Cid(other).String(), 500, "context deadline exceeded")
		want("/api/v0/pin/ls?arg="+Cid(number).String(), 200, "recursive") // the old pin is kept while the new content is missing
		want("/api/v0/pin/ls?arg="+Cid(other).String(), 200, "direct")
		c.Publish(other)
	})
}

// 'pin update' removes the old pin only when the new one has as many replicas, and keeps it if it
// is pinned again meanwhile.
func TestUpdateIsSafe(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		const old, wanted, next = originContent + 1, originContent + 2, originContent + 3
		via := c.Follower()
		do := func(api func(*cluster.Cluster) http.Handler, target, body string) {
			t.Helper()
			if status, text := c.httpRequest(via, api, "POST", target, body); status >= 300 {
				t.Errorf("%s: %d %s", target, status, text)
			}
		}
		for _, number := range []int{old, wanted} {
			c.Publish(number)
			do(kuboAPI, c.pinAdd(number, "&replication-min=1&replication-max=2"), "")
		}
		time.Sleep(time.Minute)
		var asked sync.WaitGroup
		asked.Go(func() {
			time.Sleep(10 * time.Second)
			do(kuboAPI, "/api/v0/pin/add?arg="+Cid(wanted).String(), "")
			c.Publish(next)
		})
		do(kuboAPI, fmt.Sprintf("/api/v0/pin/update?arg=%s&arg=%s", Cid(wanted), Cid(next)), "")
		asked.Wait()
		do(kuboAPI, "/api/v0/pin/ls?type=recursive&arg="+Cid(wanted).String(), "")
		do(kuboAPI, "/api/v0/pin/rm?arg="+Cid(next).String(), "")
		do(kuboAPI, fmt.Sprintf("/api/v0/pin/update?arg=%s&arg=%s", Cid(old), Cid(next)), "")
		copies := 0
		for _, p := range c.Peers() {
			if c.status(via, p, next).Status == api.StatusPinned {
				copies++
			}
		}
		if status, text := c.httpRequest(via, kuboAPI, "POST", "/api/v0/pin/ls?type=recursive&arg="+Cid(old).String(), ""); status == http.StatusOK || copies < 2 {
			t.Errorf("the new pin has %d copies, the old one: %d %s", copies, status, text)
		}
	})
}

// Pinning again through the Kubo or pinning service API keeps the options that the request does not set.
func TestPinnedAgainThroughAnyEdge(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		via := c.Follower()
		want := func(name string) {
			t.Helper()
			c.must(c.Use(via, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
				pin, err := via.Allocation(ctx, Cid(1))
				if err == nil && (pin.ReplicationFactorMin != 3 || pin.Name != name || pin.Metadata["a"] != "b" || !pin.ExpireAt.IsZero() || len(pin.Allocations) != 3) {
					t.Errorf("it is %+v", pin)
				}
				return err
			}))
		}
		do := func(api func(*cluster.Cluster) http.Handler, target, body string) {
			t.Helper()
			if status, text := c.httpRequest(via, api, "POST", target, body); status >= 300 {
				t.Fatalf("%s: %d %s", target, status, text)
			}
		}
		do(kuboAPI, c.pinAdd(1, "&replication=3&name=mine&meta-a=b&expire-in=240h"), "")
		do(kuboAPI, "/api/v0/pin/add?arg="+Cid(1).String(), "")
		want("mine")
		do(kuboAPI, "/api/v0/pin/add?expire-in=4s&arg="+Cid(1).String(), "")
		do(pinningAPI, "/pins", fmt.Sprintf(`{"cid":%q}`, Cid(1)))
		time.Sleep(time.Minute)
		want("mine")
		do(pinningAPI, "/pins", fmt.Sprintf(`{"cid":%q,"name":"yours"}`, Cid(1)))
		want("yours")
	})
}
