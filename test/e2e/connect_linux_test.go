//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// startSites starts private peers that keep one copy of each pin.
func startSites(t *testing.T, options fixture.Options) *fixture.Deployment {
	options.Bin, options.Dir, options.Bare = filepath.Dir(serviceBin), workDir(t), true
	options.Env = append(options.Env, "CLUSTER_REPLICATION_MAX=1", "CLUSTER_RAFT_HEARTBEAT_TIMEOUT=1s", "CLUSTER_RAFT_ELECTION_TIMEOUT=1s")
	return fixture.Start(t, options)
}

// nodeSays returns an error unless the response of a peer's IPFS node to a command has a text at least n times.
func nodeSays(ctx context.Context, p *fixture.Peer, command, text string, n int) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1:9095/api/v0/"+command, nil)
	if err != nil {
		return err
	}
	request.SetBasicAuth(fixture.AdminUser, fixture.AdminPassword)
	response, err := p.HTTP.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if strings.Count(string(body), text) < n {
		return fmt.Errorf("%s on %s: %s (%v)", command, p.Name, body, err)
	}
	return nil
}

func awaitNodeLinks(t *testing.T, limit time.Duration, p *fixture.Peer, text string, n int) {
	t.Helper()
	eventually(t, limit, fmt.Sprintf("%s has %d IPFS connections with %s", p.Name, n, text), func(ctx context.Context) error {
		return nodeSays(ctx, p, "swarm/peers", text, n)
	})
}

// storeAndRead adds a file through one peer, of which only another keeps a copy, and reads it back.
func storeAndRead(through, holder *fixture.Peer) {
	through.Shell("head -c 1000000 /dev/urandom >f; root=$(timeout 30 cluster-ctl add -Q --allocations " + holder.ID.String() + " f); " +
		"cluster-ctl --enc json pin ls $root | grep -q " + holder.ID.String() + " && timeout 30 cluster-ctl cat $root | cmp - f")
}

func TestManyMembersShareAnAddress(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]fixture.Options{
		"IPv6": {IPv6: true, Sites: make([]fixture.Site, sized(5, 11))},
		"NAT":  {Sites: append([]fixture.Site{{}}, slices.Repeat([]fixture.Site{{NAT: "office"}}, 10)...)},
	} {
		t.Run(name, func(t *testing.T) {
			if len(options.Sites) > sized(5, 11) {
				t.Skip("needs FULL_SIZE=1")
			}
			d := startSites(t, options)
			leader := d.Leader()
			for _, p := range d.Peers[1:] {
				storeAndRead(p, leader) // opens a transfer connection
			}
			late := d.NewPeerAt("late", options.Sites[1])
			late.Join()
			d.WaitHealthy()
			awaitNodeLinks(t, 20*time.Second, late, `"Peer"`, 5)
		})
	}
}

// takeLeadership retries, because Raft gives a transfer only one election timeout.
func takeLeadership(t *testing.T, p *fixture.Peer) {
	t.Helper()
	eventually(t, time.Minute, p.Name+" leads", func(ctx context.Context) error {
		_, err := p.Try(ctx, "cluster-ctl", "peers", "transfer-leadership", p.ID.String())
		return err
	})
}

// Only the first peer can be dialed, at the address that it announces for the cluster swarm.
func TestMembersBehindDifferentNATs(t *testing.T) {
	t.Parallel()
	d := startSites(t, fixture.Options{Sites: []fixture.Site{{Zone: "cloud", OneToOneNAT: true}, {Zone: "home", NAT: "home"}, {Zone: "office", NAT: "office"}},
		Prepare: func(d *fixture.Deployment, p *fixture.Peer) {
			if p == d.Peers[0] {
				p.Env = append(p.Env, "CLUSTER_CLUSTER_ANNOUNCE=/ip4/"+p.PublicIP()+"/tcp/9096")
			}
		}})
	home, office := d.Peers[1], d.Peers[2]
	for _, p := range d.Peers {
		awaitNodeLinks(t, 30*time.Second, p, `"Peer"`, 2)
	}
	takeLeadership(t, home)
	storeAndRead(office, home)
	storeAndRead(home, office)
	eventually(t, 30*time.Second, "health says that writes depend on the relay", func(ctx context.Context) error {
		verdict, err := office.REST.CheckHealth(ctx)
		if z := verdict.Zones; len(z) != 3 || !strings.Contains(z[0].Remedy, "only through this zone") || !z[1].WritesContinue || !z[2].WritesContinue {
			return fmt.Errorf("%+v (%v)", z, err)
		}
		return nil
	})

	late := d.NewPeerAt("late", fixture.Site{NAT: "shop"})
	late.Join()
	d.WaitHealthy()
	storeAndRead(late, home)
	awaitNodeLinks(t, 30*time.Second, late, `"Peer"`, 3)
}

func TestLostRelayIsReplaced(t *testing.T) {
	t.Parallel()
	// The last two join after the first has become the relay.
	d := startSites(t, fixture.Options{Sites: []fixture.Site{{}, {NAT: "home"}, {NAT: "office"}}})
	home, office := d.Peers[1], d.Peers[2]
	d.NewPeer("second").Join()
	d.NewPeer("third").Join()
	d.WaitHealthy()
	takeLeadership(t, home)
	d.Peers[0].CutOff()
	began := time.Now()
	eventually(t, 25*time.Second, "the two behind NAT reach each other", func(ctx context.Context) error { // the old connection lasts over 30 s
		for id, err := range office.REST.Peers(ctx) {
			if err == nil && id.ID == home.ID && id.Error == "" {
				return nil
			}
		}
		return fmt.Errorf("%s does not answer", home.Name)
	})
	t.Logf("after %.1f s", time.Since(began).Seconds())
}

// reconnectLimit leaves room for a busy machine. Waiting for the old connections takes over 10 s.
const reconnectLimit = 8 * time.Second

// awaitReturn waits until a peer has a pin, and the leader can call it and sees it as up.
func awaitReturn(t *testing.T, leader, p *fixture.Peer, root string) {
	t.Helper()
	began := time.Now()
	eventually(t, reconnectLimit, p.Name+" is back", func(ctx context.Context) error {
		return nodeSays(ctx, p, "pin/ls?type=recursive", root, 1)
	})
	applied := time.Since(began)
	eventually(t, 30*time.Second, p.Name+" is up", func(ctx context.Context) error { // one slow call skips it for 15 s
		for id, err := range leader.REST.Peers(ctx) {
			if err != nil || id.State != api.PeerUp || id.Error != "" {
				return fmt.Errorf("%s is %s: %s (%v)", id.ID, id.State, id.Error, err)
			}
		}
		return nil
	})
	t.Logf("%s has the pin after %.1f s, and is up after %.1f s", p.Name, applied.Seconds(), time.Since(began).Seconds())
}

func TestMembersReconnectAtOnce(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"outage", "renumbering"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			d := startSites(t, fixture.Options{Sites: fixture.InZones(1, "a", "b", "c"), Link: fixture.Link{Delay: 40 * time.Millisecond}})
			leader, followers := leaderAndFollowers(t, d)
			away, add := followers[0], "echo a | cluster-ctl add -Q --allocations "+leader.ID.String()+" -"
			awaitNodeLinks(t, 20*time.Second, away, `"Peer"`, 2)
			id, err := leader.REST.ID(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var root string
			if event == "outage" {
				away.Zone.CutOff()
				root = leader.Shell(add)
				pause(t.Context(), time.Duration(sized(20, 130))*time.Second) // just after a retransmission
				d.Heal()
			} else {
				away.Renumber()
				root = leader.Shell(add)
			}
			began := time.Now()
			awaitReturn(t, leader, away, root)
			eventually(t, reconnectLimit, "the IPFS nodes reach each other", func(ctx context.Context) error {
				return nodeSays(ctx, away, "ping?count=1&arg="+id.IPFS.ID.String(), "Average latency", 1)
			})
			t.Logf("its node has finished a ping, which takes 1 s, after %.1f s", time.Since(began).Seconds())
			eventually(t, reconnectLimit, "the node advertises its address", func(ctx context.Context) error {
				return nodeSays(ctx, away, "id", "/"+away.IP+"/", 1)
			})
		})
	}
}
