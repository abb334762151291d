//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// awaitRootOnly waits until a namespace's only pin is complete on p, and is charged for one small block.
func awaitRootOnly(t *testing.T, p *testPeer, namespace string, root api.Cid) {
	t.Helper()
	eventually(t, 20*time.Second, "the direct pin of "+namespace, func(ctx context.Context) error {
		own, err := p.rest.Namespace(ctx, namespace)
		if err != nil {
			return err
		}
		info, err := p.rest.In(namespace).Status(ctx, root, true)
		for _, short := range info.PeerMap {
			if short.Status == api.StatusPinned && short.Blocks == 1 && short.Bytes < 1000 && own.Usage == (api.NamespaceUsage{Pins: 1, Bytes: short.Bytes}) {
				return nil
			}
		}
		return fmt.Errorf("INV-ISOLATED: usage %+v, status %+v (%v)", own.Usage, info.PeerMap, err)
	})
}

// A direct pin has its own size, status, replicas and proof beside recursive pins of other namespaces.
func TestDirectPinBesideDeeperOnes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	first, content := c.peers[0], make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	first.mustCtl(time.Minute, "namespace", "create", "a")
	first.mustCtl(time.Minute, "namespace", "create", "b", "--max-bytes", "100kB")
	root, err := first.addBytes(t.Context(), content, api.NewAddParams())
	if err != nil {
		t.Fatal(err)
	}
	pin := func(namespace string, mode api.PinMode) {
		if _, err := first.rest.In(namespace).Pin(t.Context(), root, api.PinOptions{Mode: mode}); err != nil {
			t.Fatal(err)
		}
	}
	pin("a", api.ModeDirect)
	awaitRootOnly(t, first, "a", root)

	first.mustCtl(time.Minute, "pin", "rm", "--no-status", root.String())
	pin("b", api.ModeRecursive)
	second := c.join("second", nil)
	awaitRootOnly(t, second, "a", root)
	first.mustCtl(time.Minute, "ipfs", "gc")
	for _, p := range c.peers {
		if awaitRootOnly(t, p, "a", root); !p.hasBlock(t.Context(), root.String()) {
			t.Errorf("%s lost the block of the direct pin", p.name)
		}
	}
	proof, err := first.rest.In("a").Prove(t.Context(), api.Challenge{Cid: root})
	if err != nil || proof.Mode != api.ModeDirect || len(proof.Peers) != 2 || proof.Peers[0].Error+proof.Peers[1].Error != "" {
		t.Errorf("proof %+v: %v", proof, err)
	}
}

// An external Kubo pins the block of a direct pin although the recursive pin of its CID is over quota.
func TestDirectPinBesideADeeperOneOnKubo(t *testing.T) {
	t.Parallel()
	k, content := startNamePublisher(t), make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	root, err := api.DecodeCid(k.run(content, "add", "--quieter", "--pin=false"))
	if err != nil {
		t.Fatal(err)
	}
	p := newPeer(t, workDir(t), "external", map[string]string{"CLUSTER_IPFS_NODE": k.rpc})
	for _, embeddedOnly := range []string{"CLUSTER_IPFS_SWARM", "CLUSTER_IPFS_GATEWAY_LISTEN", "CLUSTER_IPFS_PUBLIC"} {
		delete(p.env, embeddedOnly)
	}
	p.mustService("init")
	p.startReady()
	p.mustCtl(time.Minute, "namespace", "create", "a")
	p.mustCtl(time.Minute, "namespace", "create", "b", "--max-bytes", "100kB")
	_, deep := p.rest.In("b").Pin(t.Context(), root, api.PinOptions{})
	if _, err := p.rest.In("a").Pin(t.Context(), root, api.PinOptions{Mode: api.ModeDirect}); err != nil || deep != nil {
		t.Fatal(err, deep)
	}
	awaitRootOnly(t, p, "a", root)
	k.run(nil, "repo", "gc")
	k.run(nil, "block", "stat", "--offline", root.String())
}
