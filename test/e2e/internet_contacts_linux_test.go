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

// unexpectedContacts returns the contacts of the peers, except those with DHT servers, members and the provider,
// and those with a host and port that the release has contacted.
func unexpectedContacts(d *fixture.Deployment, provider *fixture.Kubo, ofRelease []fixture.Contact) []fixture.Contact {
	var members []*fixture.Machine
	for _, p := range d.Peers {
		members = append(members, p.Machine)
	}
	allowed := slices.Concat(d.Internet.Servers, members, []*fixture.Machine{provider.Machine})
	return slices.DeleteFunc(d.Internet.Contacts(members...), func(c fixture.Contact) bool {
		return slices.ContainsFunc(allowed, func(m *fixture.Machine) bool { return m.Name == c.To }) ||
			slices.ContainsFunc(ofRelease, func(old fixture.Contact) bool { return old.Addr == c.Addr })
	})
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
	upgraded.Stop()
	ofRelease := d.Internet.Contacts(upgraded.Machine)
	upgraded.Env = upgraded.Env[:len(upgraded.Env)-1]
	upgraded.Start()
	eventually(t, startTime, "the upgraded peer is ready", upgraded.REST.Ready)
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
	}
	for _, c := range unexpectedContacts(d, provider, ofRelease) {
		t.Errorf("a new contact: %+v", c)
	}
}
