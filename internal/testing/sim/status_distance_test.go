package sim

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const statusRoundTrip = 80 * time.Millisecond

// inOwnZones gives each peer a zone and the REST API. The zones have no distance until LinkZones.
func inOwnZones(peers int) Options {
	return Options{Peers: peers, HTTP: true, ConfigurePeer: func(number int, c *config.Config) {
		c.AllowedHosts, c.Tags = []string{"restapi"}, map[string]string{"zone": fmt.Sprint(number)}
	}}
}

func (c *Cluster) statusClient(p *Peer, namespace string) *client.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return p.Dial(ctx, "restapi") }
	rest, err := client.New(client.Config{Addrs: []string{"http://restapi"},
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}})
	c.must(err)
	return rest.In(namespace)
}

// A status takes no more round trips than its read index: one, or two for a follower among five voters.
func TestStatusRoundTrips(t *testing.T) {
	for _, pin := range []struct {
		name, namespace string
		voters          int
		options         api.PinOptions
	}{
		{"plain", api.DefaultNamespace, 3, replicas(2, 2)},
		{"plain", api.DefaultNamespace, 5, replicas(2, 2)},
		{"everywhere", api.DefaultNamespace, 3, replicas(api.Everywhere, api.Everywhere)},
		{"tenant", "a", 3, replicas(2, 2)},
		{"shards", "a", 3, inSmallShards(replicas(2, 2))},
		{"erasure", "a", 5, inSmallShards(api.PinOptions{Erasure: "2+2"})},
	} {
		t.Run(fmt.Sprint(pin.name, ",voters=", pin.voters), func(t *testing.T) {
			simulate(t, inOwnZones(pin.voters), func(c *Cluster) {
				c.awaitVoters(pin.voters)
				d := c.withCustomers()
				d.pinIn(pin.namespace, pin.options)
				time.Sleep(5 * time.Second)
				c.AwaitSettled()
				c.LinkZones(ZoneLink{Delay: statusRoundTrip / 2})
				time.Sleep(5 * time.Second)
				for _, p := range c.Peers() {
					want := 1
					if pin.voters > 3 && p != c.Leader() {
						want = 2
					}
					c.Pin(c.Leader(), p.number, replicas(1, 1)) // the peer applies another pin during the request
					began := time.Now()
					info, err := c.statusClient(p, pin.namespace).Status(c.t.Context(), d.root, false)
					if took := time.Since(began); err != nil || copies.In(info).Complete < 2 || int(took.Round(statusRoundTrip)/statusRoundTrip) != want {
						t.Errorf("through %s: took %s, want %d round trips: %+v, %v", p.Name, took, want, info, err)
					}
				}
			})
		})
	}
}

// A follower that learns of commits late reports the pin as the last write has left it (INV-MINE), although it has
// asked the holders of an earlier revision.
func TestStatusAfterWriteThroughAnotherPeer(t *testing.T) {
	for _, namespace := range []string{api.DefaultNamespace, "a"} {
		t.Run(namespace, func(t *testing.T) {
			simulate(t, inOwnZones(3), func(c *Cluster) {
				c.awaitVoters(3)
				d := c.withCustomers()
				d.pinIn(namespace, replicas(3, 3))
				c.AwaitSettled()
				leader, follower := c.Leader(), c.Follower()
				c.net.degrade(leader.ID, follower.ID, 0, 200*time.Millisecond)
				writer, reader := c.statusClient(leader, namespace), c.statusClient(follower, namespace)
				for round := range 4 {
					options := replicas(3, 3)
					options.Name = fmt.Sprint("name ", round)
					_, err := writer.Pin(c.t.Context(), d.root, options)
					c.must(err)
					if info, err := reader.Status(c.t.Context(), d.root, false); err != nil || info.Name != options.Name {
						t.Errorf("after a pin as %q: %+v, %v", options.Name, info, err)
					}
					if info, err := c.statusClient(follower, "b").Status(c.t.Context(), d.root, false); err != nil || copies.In(info).HasCopy() {
						t.Errorf("another namespace sees %+v, %v", info, err)
					}
				}
				_, err := writer.Unpin(c.t.Context(), d.root)
				c.must(err)
				if info, err := reader.Status(c.t.Context(), d.root, false); err != nil || !info.Created.IsZero() {
					t.Errorf("after the unpin: %+v, %v", info, err)
				}
				c.Heal()
			})
		})
	}
}
