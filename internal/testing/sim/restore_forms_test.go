package sim

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// archivedDAG is a pin with a content backup. Its cluster needs the options of withOperator.
type archivedDAG struct {
	movedDAG
	archive  *archive.Archive
	snapshot api.BackupSnapshot
}

const operatorPassword = "password of the operator"

func withOperator(peers int) Options {
	return Options{Peers: peers, HTTP: true, Configure: func(c *config.Config) { c.Users = map[string]string{"operator": operatorPassword} }}
}

func (d movedDAG) operator() *client.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return d.Leader().Dial(ctx, "restapi") }
	c, err := client.New(client.Config{Addrs: []string{"http://restapi"}, User: "operator", Password: operatorPassword, ForceHTTP: true,
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}})
	d.must(err)
	return c.In(api.AllNamespaces)
}

func (c *Cluster) newArchivedDAG(namespace string, options api.PinOptions) archivedDAG {
	d, ctx := c.withCustomers(), context.Background()
	// With more blocks, the archive's catalog uses a pool of Pebble whose channels cannot move between bubbles.
	root := merkledag.NodeWithData(nil)
	d.blocks = d.blocks[:8]
	for i, leaf := range d.blocks {
		c.must(root.AddNodeLink(fmt.Sprint(i), merkledag.NewRawNode(leaf.RawData())))
	}
	d.root, d.blocks = api.NewCid(root.Cid()), append(d.blocks, root)
	c.must(c.Origin.PutBlocks(ctx, d.blocks))
	options.ShardSize = 2 * api.MinShardSize
	d.pinIn(namespace, options)
	d.expectCode(options.Erasure)
	c.must(c.Origin.GC(ctx, nil))
	backups, err := archive.Open(ctx, target.Directory(vfs.NewMem(), "/backup"), archive.Options{Cache: c.t.TempDir(), Create: true})
	c.must(err)
	snapshot, err := backups.Backup(ctx, d.operator(), archive.BackupOptions{})
	c.must(err)
	return archivedDAG{d, backups, snapshot}
}

// restore returns the notes for the user.
func (d archivedDAG) restore() string {
	d.t.Helper()
	reader, err := d.archive.Read(context.Background(), d.snapshot)
	d.must(err)
	defer reader.Close()
	var log strings.Builder
	summary, err := restore.Run(context.Background(), reader, d.operator(), restore.Options{Cids: []api.Cid{d.root}, Log: &log,
		WaitTimeout: 5 * time.Minute, Failure: func(f api.RestoreFailure) { _, _ = io.WriteString(&log, f.Message) }})
	if err != nil || summary.Pinned != 1 {
		d.t.Fatalf("got %+v, %v: %s", summary, err, &log)
	}
	return log.String()
}

func (d archivedDAG) awaitCode(code api.Erasure) {
	d.t.Helper()
	d.until("the code "+string(code), func() error {
		if root, _ := d.stored(); !root.Sharding.Complete() || root.Sharding.Erasure != code {
			return fmt.Errorf("the shards are %+v", root.Sharding)
		}
		return nil
	})
	d.collectRunning()
	d.wantCopies(2)
}

func TestRestoreOfACodeBesideADeadPeer(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct {
		namespace       string
		code, meanwhile api.Erasure
		exists          bool
		deadFor         time.Duration
	}{
		"replicas":          {namespace: api.DefaultNamespace, code: "2+1", deadFor: 20 * time.Second},
		"narrower code":     {namespace: "a", code: "3+1", meanwhile: "2+1", deadFor: 20 * time.Second},
		"existing pin":      {namespace: api.DefaultNamespace, code: "3+1", meanwhile: "2+1", exists: true, deadFor: 20 * time.Second},
		"unnoticed failure": {namespace: "a", code: "2+1"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, withOperator(test.code.Width()), func(c *Cluster) {
				d, dead := c.newArchivedDAG(test.namespace, inLargeShards(test.code)), c.Follower()
				if !test.exists {
					d.unpinIn(test.namespace)
					time.Sleep(30 * time.Second)
					d.collectRunning()
				}
				dead.Crash(0)
				time.Sleep(test.deadFor)
				if log := d.restore(); !strings.Contains(log, "warning: erasure code "+string(test.code)) {
					t.Errorf("no warning in %q", log)
				}
				d.awaitCode(test.meanwhile) // the conversion may have begun, and waits for the peer
				c.Start(dead)
				d.awaitCode(test.code)
			})
		})
	}
}

func TestRestoreOfShardsWhoseHoldersWereRemoved(t *testing.T) {
	for _, code := range []api.Erasure{"", "2+1"} {
		t.Run("code "+string(code), func(t *testing.T) {
			simulate(t, withOperator(5), func(c *Cluster) {
				d := c.newArchivedDAG("a", inLargeShards(code))
				root, _ := d.stored()
				for _, p := range c.Peers() { // so that repair has no source
					for id := range p.Disk.Blocks() {
						p.Disk.Damage(id)
					}
				}
				for _, id := range root.Allocations {
					c.ByID(id).Destroy()
				}
				for _, id := range root.Allocations {
					c.until("the removal", func() error {
						return c.Use(c.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
							return via.RemovePeer(ctx, api.RemoveRequest{Peer: id, Force: true})
						})
					})
					c.ByID(id).removed = true
				}
				d.restore()
				d.awaitCode(code)
			})
		})
	}
}
