package sim

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"mime/multipart"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// embedded returns options under which the numbered content and the chunks of addFile go to small packs.
func embedded(peers, disks int) Options {
	return Options{Peers: peers, Embedded: true, Disks: disks,
		Limits: Limits{PackBytes: 8 << 10, LargeBlockBytes: 512, GCBatch: 4, GCMarks: 4, ChangeFeed: 16, LostBlocks: 8}}
}

// addFile adds a file of random chunks through p. It returns the root and the file's blocks.
func (c *Cluster) addFile(p *Peer, chunks int, options api.PinOptions) (root api.Cid, all []cid.Cid) {
	c.t.Helper()
	data := make([]byte, chunks<<10)
	_, _ = rand.NewChaCha8([32]byte{byte(chunks)}).Read(data) // never fails
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("file", "file")
	c.must(err)
	_, err = part.Write(data)
	c.must(err)
	c.must(form.Close())
	params := api.AddParams{PinOptions: options, Format: "unixfs", Chunker: "size-1024", RawLeaves: true, CidVersion: 1, HashFun: "sha2-256"}
	c.must(c.use(p, time.Minute, func(ctx context.Context, proc *process) error {
		return proc.daemon.Adder().Add(ctx, multipart.NewReader(&body, form.Boundary()), params,
			func(out api.AddedOutput) error { root = out.Cid; return nil })
	}))
	c.AwaitSettled()
	for _, holder := range c.Peers() {
		if stored, _ := holder.StoredBlocks(); len(stored) == chunks+1 {
			return root, stored
		}
	}
	c.t.Fatal("no peer has exactly the blocks of the file")
	return root, nil
}

// awaitCopies waits until the given number of peers have all blocks intact.
func (c *Cluster) awaitCopies(all []cid.Cid, want int) {
	c.t.Helper()
	c.until("complete copies", func() error {
		copies := 0
		for _, p := range c.Peers() {
			if !slices.ContainsFunc(all, func(id cid.Cid) bool { return !p.HasIntact(id) }) {
				copies++
			}
		}
		if copies != want {
			return fmt.Errorf("there are %d, want %d", copies, want)
		}
		return nil
	})
}

func TestEmbeddedPowerCutAndGC(t *testing.T) {
	for _, disks := range []int{0, 2} {
		t.Run(fmt.Sprint(disks, " disks"), func(t *testing.T) {
			simulate(t, embedded(3, disks), func(c *Cluster) {
				root, all := c.addFile(c.Peers()[0], 40, replicas(3, 3))
				for _, p := range c.Peers() {
					p.Crash(0)
				}
				c.Start()
				c.awaitCopies(all, 3)
				c.until("the unpin", func() error {
					return c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
						_, err := via.Unpin(ctx, api.UnpinRequest{Cid: root})
						return err
					})
				})
				for _, p := range c.Peers() {
					before := p.PackBytes()
					c.until("empty packs", func() error {
						time.Sleep(10 * time.Second)
						err := c.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
							return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
						})
						if stored, _ := p.StoredBlocks(); err == nil && (before < 40<<10 || len(stored) > 0 || p.PackBytes() > 0) {
							err = fmt.Errorf("%d blocks and %d of %d bytes are left", len(stored), p.PackBytes(), before)
						}
						return err
					})
				}
			})
		})
	}
}

func TestEmbeddedScrubRepairsRot(t *testing.T) {
	simulate(t, embedded(2, 0), func(c *Cluster) {
		p, id := c.Peers()[0], Cid(1).Cid
		c.Pin(p, 1, replicas(2, 2))
		c.AwaitSettled()
		c.WithdrawBlocks([]cid.Cid{id})
		if p.Rot(Cid(2).Cid) || !p.Rot(id) || p.HasIntact(id) {
			c.t.Fatal("Rot must corrupt exactly the stored block")
		}
	})
}

func TestEmbeddedLostDisk(t *testing.T) {
	for _, chunks := range []int{10, 40} { // below and above Limits.LostBlocks on one disk
		t.Run(fmt.Sprint(chunks, " chunks"), func(t *testing.T) {
			simulate(t, embedded(2, 2), func(c *Cluster) {
				p := c.Peers()[0]
				_, all := c.addFile(p, chunks, replicas(2, 2))
				before := p.PackBytes()
				if p.LoseDisk(0); p.PackBytes() == before {
					c.t.Fatal("the disk had no packs")
				}
				c.awaitCopies(all, 2)
			})
		})
	}
}

func TestEmbeddedDestroyedPeer(t *testing.T) {
	simulate(t, embedded(3, 0), func(c *Cluster) {
		_, all := c.addFile(c.Peers()[0], 20, replicas(2, 2))
		c.Peers()[slices.IndexFunc(c.Peers(), func(p *Peer) bool { return p.HasIntact(all[0]) })].Destroy()
		c.awaitCopies(all, 2)
	})
}

// Embedded nodes recover from each fault without help. SIM_SEED changes the peers that the faults hit.
func TestEmbeddedFaults(t *testing.T) {
	slow.Test(t)
	o := embedded(3, 2)
	o.Seed = envNumber(t, "SIM_SEED", 1)
	o.Disks *= int(o.Seed % 2)
	simulate(t, o, func(c *Cluster) {
		w := &Workload{Clients: 3, Keys: 6, Each: 1000, Think: time.Second}
		w.Begin(c)
		var names []string
		for _, i := range c.newRand().Perm(len(faults)) {
			names = append(names, faults[i].name)
		}
		c.InjectFaults(names...)
		w.End()
	})
}
