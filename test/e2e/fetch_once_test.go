//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// outsideNode is a Kubo daemon on loopback that is the origin of pins.
type outsideNode struct {
	kuboUser
	id, address string
	random      *rand.ChaCha8
}

func startOutsideNode(t testing.TB) *outsideNode {
	u, swarm := kuboUser{t, kuboCLI(t), workDir(t), ""}, loopback(freePort(t))
	u.run(nil, "init", "--empty-repo", "--profile", "test")
	u.run(nil, "config", "--json", "Addresses", fmt.Sprintf(`{"Swarm": [%q], "API": %q}`, swarm, loopback(freePort(t))))
	startKubo(t, u)
	id := u.run(nil, "id", "--format", "<id>")
	return &outsideNode{u, id, swarm + "/p2p/" + id, rand.NewChaCha8([32]byte{})}
}

func (o *outsideNode) addRandom(size int) api.Cid {
	content := make([]byte, size)
	_, _ = o.random.Read(content) // cannot fail
	root, err := api.DecodeCid(o.run(content, "add", "--quieter", "--pin=false"))
	if err != nil {
		o.t.Fatal(err)
	}
	return root
}

// sent returns the bytes of all blocks that the node has sent.
func (o *outsideNode) sent() uint64 {
	var stat struct{ DataSent uint64 }
	if err := json.Unmarshal([]byte(o.run(nil, "bitswap", "stat", "--enc=json")), &stat); err != nil {
		o.t.Fatal(err)
	}
	return stat.DataSent
}

// newCluster starts three peers that admit the node, and optionally connects them to it.
func (o *outsideNode) newCluster(t testing.TB, program string, connect bool, settings map[string]string) *testCluster {
	all := map[string]string{"CLUSTER_IPFS_ADMIT": o.id}
	maps.Copy(all, settings)
	c := newClusterOf(t, program, 3, all)
	c.pinLocalBlocks(c.peers, 30, o.random) // the nodes know one another afterwards
	if !connect {
		return c
	}
	for _, p := range c.peers {
		response, err := p.kubo(t.Context(), "swarm/connect", "arg", o.address)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	return c
}

// pin pins content with the node as its origin, and returns the holders.
func (o *outsideNode) pin(c *testCluster, root api.Cid, copies int) []*testPeer {
	result, err := c.peers[0].rest.Pin(c.t.Context(), root, api.PinOptions{ReplicationFactorMin: copies, ReplicationFactorMax: copies,
		Origins: []multiaddr.Multiaddr{multiaddr.StringCast(o.address)}})
	holders := slices.DeleteFunc(slices.Clone(c.peers), func(p *testPeer) bool { return !slices.Contains(result.Pin.Allocations, p.id) })
	if err != nil || len(holders) != copies {
		c.t.Fatalf("the pin has %d holders: %v", len(holders), err)
	}
	return holders
}

// Three holders download a pin from its origin once, although the one that does so is killed.
func TestOriginSendsOnce(t *testing.T) {
	t.Parallel()
	const size = 32 << 20
	origin := startOutsideNode(t)
	root := origin.addRandom(size)
	c := origin.newCluster(t, "", false, map[string]string{"CLUSTER_PINS_BYTES_PER_SECOND": "8MiB"})
	origin.pin(c, root, 3)
	var downloader *testPeer
	eventually(t, time.Minute, "a holder has downloaded a quarter", func(ctx context.Context) error {
		for _, downloader = range c.peers {
			if received, err := downloader.bitswapReceived(ctx); err != nil || received > size/4 {
				return err
			}
		}
		return errors.New("none has")
	})
	downloader.kill()
	for _, p := range c.alive() {
		eventually(t, time.Minute, p.name+" has the pin", func(ctx context.Context) error {
			info, err := p.status(ctx, root)
			if err == nil && info.Status != api.StatusPinned {
				err = fmt.Errorf("the status is %+v", info)
			}
			return err
		})
		if content, err := p.cat(t.Context(), root.String()); err != nil || len(content) != size {
			t.Errorf("%s reads %d bytes: %v", p.name, len(content), err)
		}
	}
	// Separate downloads would take 2.25 times the size. Blocks that only the killed peer had are sent again.
	sent := float64(origin.sent()) / size
	if t.Logf("the origin sent %.2f times the size", sent); sent > 1.5 {
		t.Fail()
	}
}

// bitswapReceived returns the bytes of all blocks that the peer got over bitswap.
func (p *testPeer) bitswapReceived(ctx context.Context) (bytes uint64, err error) {
	response, err := p.kubo(ctx, "bitswap/stat")
	if err == nil {
		err = kuboLines(response, func(stat struct{ DataReceived uint64 }) error { bytes = stat.DataReceived; return nil })
	}
	return bytes, err
}
