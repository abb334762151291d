package sim

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func seeded(seed byte, size int64) io.Reader {
	return io.LimitReader(rand.NewChaCha8([32]byte{seed}), size)
}

func (c *Cluster) mustAddBody(content io.Reader) api.Cid {
	c.t.Helper()
	root, err := c.addBody(c.Leader(), content, time.Minute)
	c.must(err)
	return root
}

// beginSlowUpload sends head through the leader, and keeps the upload open until finish.
func (c *Cluster) beginSlowUpload(head io.Reader) (finish func()) {
	stop, uploaded := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := c.addBody(c.Leader(), io.MultiReader(head, trickle{bytes.NewReader(make([]byte, 1<<20)), stop}), time.Hour)
		uploaded <- err
	}()
	time.Sleep(time.Second)
	return func() {
		close(stop)
		c.must(<-uploaded)
	}
}

// blocksAfterGC returns the blocks that each peer keeps once the leases of finished requests have expired.
func (c *Cluster) blocksAfterGC() (kept [][]cid.Cid) {
	time.Sleep(30 * time.Second)
	for _, p := range c.Peers() {
		c.must(c.collectOn(p))
		stored, err := p.StoredBlocks()
		c.must(err)
		kept = append(kept, stored)
	}
	return kept
}

// putUnpinned sends a command with one file to the leader's proxy.
func (c *Cluster) putUnpinned(command string) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("file", "file")
	c.must(err)
	_, err = io.WriteString(part, `"text"`)
	c.must(err)
	c.must(form.Close())
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return c.Leader().Dial(ctx, "ipfsproxy") }
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	response, err := client.Post("http://127.0.0.1/api/v0/"+command, form.FormDataContentType(), &body)
	c.must(err)
	defer response.Body.Close()
	if text, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s, %v", command, text, err)
	}
}

func TestSlowUploadKeepsOnlyItsOwnBlocks(t *testing.T) {
	slow.Test(t)
	addDataset := func(c *Cluster, options api.PinOptions) api.Cid {
		d := addedDAG{movedDAG{Cluster: c}, newDataset(c.world.report, "abcdef")}
		return d.add(api.DefaultNamespace, options).Cid
	}
	for name, other := range map[string]func(*Cluster){
		"block put": func(c *Cluster) { c.putUnpinned("block/put") },
		"dag put":   func(c *Cluster) { c.putUnpinned("dag/put") },
		"reused blocks": func(c *Cluster) {
			c.mustAddBody(seeded(2, 3<<20))
			(&site{Cluster: c}).unpin(c.mustAddBody(seeded(2, 3<<20)))
		},
		"verified copies": func(c *Cluster) {
			addDataset(c, replicas(2, 2))
			(&site{Cluster: c}).unpin(addDataset(c, inLargeShards("")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 2, Embedded: true, HTTP: true}, func(c *Cluster) {
				c.WaitAllUp()
				c.awaitSharding()
				defer c.beginSlowUpload(seeded(1, 3<<20))()
				before := c.blocksAfterGC()
				other(c)
				time.Sleep(10 * time.Minute) // for unused shards
				for i, after := range c.blocksAfterGC() {
					if len(after) != len(before[i]) {
						t.Errorf("peer %d keeps %d blocks, of which the upload has %d", i, len(after), len(before[i]))
					}
				}
			})
		})
	}
}

// INV-KEPT: the blocks are garbage on both holders, and only the upload that has found them keeps them.
func TestSlowUploadKeepsWhatItReuses(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 2, Embedded: true}, func(c *Cluster) {
		c.WaitAllUp()
		root := c.mustAddBody(seeded(1, 3<<20))
		leaves := slices.DeleteFunc(c.blocksAfterGC()[0], func(id cid.Cid) bool { return bytes.Equal(id.Hash(), root.Hash()) })
		defer c.beginSlowUpload(seeded(1, 4<<20))()
		(&site{Cluster: c}).unpin(root)
		c.blocksAfterGC()
		for i, p := range c.Peers() {
			if p.HasIntact(root.Cid) || len(leaves) != 12 || slices.ContainsFunc(leaves, func(id cid.Cid) bool { return !p.HasIntact(id) }) {
				t.Errorf("peer %d does not have just the %d leaves", i, len(leaves))
			}
		}
	})
}
