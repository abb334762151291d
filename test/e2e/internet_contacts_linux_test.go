//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// pinAbsent pins a CID that nobody has on all peers, and waits until each has given up once.
func pinAbsent(t *testing.T, d *fixture.Deployment) {
	t.Helper()
	absent := rawCid(t, 74, 0)
	d.Peers[0].Run("cluster-ctl", "pin", "add", "--replication", fmt.Sprint(len(d.Peers)), absent.String())
	eventually(t, startTime, "all peers have searched", func(ctx context.Context) error {
		pause(ctx, 500*time.Millisecond)
		status, err := d.Peers[0].REST.Status(ctx, absent, false)
		for _, p := range d.Peers {
			if own := status.PeerMap[p.ID.String()]; err == nil && own.Reason == "" {
				err = fmt.Errorf("%s: %s", p.Name, own.Status)
			}
		}
		return err
	})
}

// The peers of a private cluster send packets only to one another, although they have a bootstrap address.
func TestPrivateClusterContactsNobody(t *testing.T) {
	t.Parallel()
	d := deployOnInternet(t, fixture.Options{Bare: true, Sites: make([]fixture.Site, 2)})
	first, second := d.Peers[0], d.Peers[1]
	first.Shell(`seq 100000 | cluster-ctl add --wait -`)
	second.Restart()
	pinAbsent(t, d)
	contacts := d.Internet.Contacts(first.Machine, second.Machine)
	if len(contacts) == 0 {
		t.Fatal("the router counts nothing")
	}
	for _, c := range contacts {
		if c.To != first.Name && c.To != second.Name {
			t.Errorf("a contact with an outsider: %+v", c)
		}
	}
}

// transports returns the addresses on which the peer's IPFS node listens, without their hosts and ports.
func transports(p *fixture.Peer) []string {
	all := p.Shell(localIPFS + ` swarm addrs listen | sed -E 's,/(ip.)/[^/]*/(tcp|udp)/[0-9]*,/\1/\2,'`)
	return slices.Compact(slices.Sorted(strings.FieldsSeq(all)))
}

// A public cluster from before 0.6 has ipfs.kubo_defaults off; see TestRecordedData. It gets no new listener and
// asks no router. Nor does a peer that joins it.
func TestWithoutKuboDefaults(t *testing.T) {
	t.Parallel()
	d := deployOnInternet(t, fixture.Options{Sites: make([]fixture.Site, 1), Prepare: func(_ *fixture.Deployment, p *fixture.Peer) {
		p.Env = append(p.Env, "CLUSTER_IPFS_KUBO_DEFAULTS=false")
	}})
	provider := d.Internet.StartProvider("provider")
	d.NewPeer("joined").Join()
	d.WaitHealthy()

	// This takes a lookup, which would also go to a router.
	root := provider.Shell(`seq 100000 | ipfs add -Q`)
	provider.AwaitAnnounced(root)
	d.Peers[0].Run("cluster-ctl", "pin", "add", root)
	awaitPinned(t, d, root)
	pinAbsent(t, d)
	var members []*fixture.Machine
	for _, p := range d.Peers {
		if got, want := transports(p), []string{"/ip4/tcp", "/ip4/udp/quic-v1", "/p2p-circuit"}; !slices.Equal(got, want) {
			t.Errorf("%s listens on %v, want %v", p.Name, got, want)
		}
		members = append(members, p.Machine)
	}
	const upnpDiscovery = "239.255.255.250:1900" // ipfs.port_mapping is on in every release
	allowed := slices.Concat(d.Internet.Servers, members, []*fixture.Machine{provider.Machine})
	for _, c := range d.Internet.Contacts(members...) {
		if fmt.Sprint(c.Addr) != upnpDiscovery && !slices.ContainsFunc(allowed, func(m *fixture.Machine) bool { return m.Name == c.To }) {
			t.Errorf("a contact with neither a DHT server, a member nor the provider: %+v", c)
		}
	}
}
