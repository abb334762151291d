//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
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

// listeners returns the ports below the ephemeral range on which the machine listens, and the transports of its IPFS node.
func listeners(t *testing.T, p *fixture.Peer) []string {
	t.Helper()
	// Each outgoing WebRTC connection opens mDNS's port while it lasts, also in the releases.
	sockets := p.Shell(`ss -Hltun 'sport < :32768 and sport != :5353' | awk '{ print $1 "/" $5 }'`)
	transports := p.Shell(localIPFS + ` swarm addrs listen | sed 's,/` + p.IP + `/,/IP/,'`)
	return slices.Sorted(strings.FieldsSeq(sockets + "\n" + transports))
}

// A public cluster that a release has set up gets no new listener and asks no router after an upgrade. Nor does a
// peer that joins it afterwards.
func TestUpgradeOpensNothing(t *testing.T) {
	t.Parallel()
	release := filepath.Dir(releaseProgram(t, configRelease, "cluster-service"))
	d := deployOnInternet(t, fixture.Options{Sites: make([]fixture.Site, 1), Prepare: func(d *fixture.Deployment, p *fixture.Peer) {
		p.Env = append(p.Env, "PATH="+d.Dir+":"+release+":"+os.Getenv("PATH"))
	}})
	upgraded, provider := d.Peers[0], d.Internet.StartProvider("provider")
	before := listeners(t, upgraded)
	upgraded.Env = upgraded.Env[:len(upgraded.Env)-1]
	upgraded.Restart()
	d.NewPeer("joined").Join()
	d.WaitHealthy()

	// This takes a lookup, which would also go to a router.
	root := provider.Shell(`seq 100000 | ipfs add -Q`)
	provider.AwaitAnnounced(root)
	upgraded.Run("cluster-ctl", "pin", "add", root)
	awaitPinned(t, d, root)
	pinAbsent(t, d)
	for _, p := range d.Peers {
		if after := listeners(t, p); !slices.Equal(after, before) {
			t.Errorf("%s listens on\n%v, and the release on\n%v", p.Name, after, before)
		}
		for _, c := range d.Internet.Contacts(p.Machine) {
			if c.To == d.Internet.Router.Name || c.Addr.Port() == 53 {
				t.Errorf("a new contact: %+v", c)
			}
		}
	}
}
