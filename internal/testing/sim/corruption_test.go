package sim

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
)

// corruptFiles flips a byte in the middle of each selected file under a directory of a stopped peer.
func (p *Peer) corruptFiles(dirPath string, selected func(name string) bool) (corrupted int) {
	on := p.world
	on.t.Helper()
	names, err := p.fs.List(dirPath)
	on.must(err)
	for _, name := range names {
		file := path.Join(dirPath, name)
		if info, err := p.fs.Stat(file); err != nil || info.IsDir() {
			on.must(err)
			corrupted += p.corruptFiles(file, selected)
			continue
		}
		if !selected(file) {
			continue
		}
		f, err := p.fs.Open(file)
		on.must(err)
		data, err := io.ReadAll(f)
		on.must(errors.Join(err, f.Close()))
		data[len(data)/2] ^= 0xff
		w, err := p.fs.Create(file, vfs.WriteCategoryUnspecified)
		on.must(err)
		_, err = w.Write(data)
		on.must(errors.Join(err, w.Sync(), w.Close()))
		corrupted++
	}
	return corrupted
}

// alerts returns the alerts that via reports about a peer.
func (c *Cluster) alerts(via, about *Peer) (alerts []api.Alert) {
	c.t.Helper()
	c.must(c.Use(via, time.Minute, func(_ context.Context, cl *cluster.Cluster) error {
		alerts = slices.DeleteFunc(cl.Alerts(), func(a api.Alert) bool { return a.Peer != about.ID })
		return nil
	}))
	return alerts
}

// manySnapshots configures frequent snapshots without truncating the log.
func manySnapshots(cfg *consensus.Config) {
	cfg.SnapshotThreshold, cfg.TrailingLogs, cfg.SnapshotInterval = 16, 10_000, time.Second
}

// A peer with a corrupt pinset or snapshot recovers from its intact data, and every peer raises an
// alert with advice.
func TestCorruptionRaisesAlerts(t *testing.T) {
	for alert, files := range map[string]struct {
		folder   string
		selected func(file string) bool
	}{
		api.AlertPinset: {dir + "/state", func(file string) bool { return strings.HasPrefix(path.Base(file), "MANIFEST-") }},
		api.AlertSnapshot: {dir + "/raft/snapshots", func(file string) bool {
			return path.Base(file) == "meta.json"
		}},
	} {
		t.Run(alert, func(t *testing.T) {
			simulate(t, Options{Peers: 3, TuneConsensus: manySnapshots}, func(c *Cluster) {
				p := c.Follower()
				c.churn(c.Leader(), 0)
				c.AwaitSettled()
				p.Stop()
				if p.corruptFiles(files.folder, files.selected) == 0 {
					t.Fatal("there is nothing to corrupt")
				}
				c.Start(p)
				for _, via := range c.Peers() {
					c.until("alert "+alert, func() error {
						alerts := c.alerts(via, p)
						if !slices.ContainsFunc(alerts, func(a api.Alert) bool {
							return a.Name == alert && strings.Contains(a.Message, "check the disk")
						}) {
							return errors.New("the alert is missing")
						}
						return nil
					})
				}
				c.AwaitSettled()
			})
		})
	}
}
