package sim

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// saveBlockDatabase copies the block database of a stopped peer, and returns a function that puts the copy back.
func (c *Cluster) saveBlockDatabase(p *Peer) (path string, putBack func()) {
	path, saved := p.fs.PathJoin(p.config.Repository(dir), "pebbleds"), vfs.NewMem()
	_, err := vfs.Clone(p.fs, saved, path, path)
	c.must(err)
	return path, func() {
		c.must(p.fs.RemoveAll(path))
		_, err := vfs.Clone(saved, p.fs, path, path, vfs.CloneSync)
		c.must(err)
	}
}

func (c *Cluster) collectOn(p *Peer) error {
	return c.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
	})
}

func (c *Cluster) awaitDatabaseAlert(p *Peer, want bool) {
	c.t.Helper()
	c.until("the alert about the database", func() error {
		found := c.alerts(p, p)
		if slices.ContainsFunc(found, func(a api.Alert) bool { return a.Name == api.AlertDamage && a.Subject == "database" }) != want {
			return fmt.Errorf("the alerts are %+v", found)
		}
		return nil
	})
}

// A lone peer starts with an empty block database, and collects garbage once its pin has failed. With the
// database back, nothing is lost. (INV-KEPT)
func TestUnmountedBlockDatabase(t *testing.T) {
	options := embedded(1, 0)
	options.Limits.LargeBlockBytes = 1024 // the root stays in the database
	simulate(t, options, func(c *Cluster) {
		p := c.Peers()[0]
		_, all := c.addFile(p, 10, replicas(1, 1))
		p.Stop()
		path, putBack := c.saveBlockDatabase(p)
		c.must(p.fs.RemoveAll(path))
		c.Start()
		for range 3 {
			time.Sleep(5 * time.Minute)
			if err := c.collectOn(p); err == nil {
				t.Error("GC does not wait")
			}
		}
		c.awaitDatabaseAlert(p, true)
		p.Stop()
		putBack()
		c.Start()
		c.awaitCopies(all, 1)
		c.AwaitSettled()
		c.awaitDatabaseAlert(p, false)
		c.must(c.collectOn(p))
		c.awaitCopies(all, 1)
	})
}

// A peer whose block database has gone back gets its pins from the others, and then ends the alert by itself.
func TestOlderBlockDatabaseHeals(t *testing.T) {
	simulate(t, embedded(3, 2), func(c *Cluster) {
		p := c.Follower()
		p.Stop()
		_, putBack := c.saveBlockDatabase(p)
		c.Start()
		c.AwaitSettled()
		_, all := c.addFile(p, 10, replicas(3, 3))
		p.Crash(0)
		putBack()
		begun := time.Now()
		c.Start()
		c.AwaitSettled()
		c.awaitCopies(all, 3)
		time.Sleep(time.Minute)
		c.awaitDatabaseAlert(p, false)
		if c.must(c.collectOn(p)); time.Since(begun) > 3*time.Minute {
			t.Errorf("GC works after %s", time.Since(begun))
		}
		c.awaitCopies(all, 3)
	})
}
