package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
)

// optionsFor returns the cluster of a plan. Each seed lowers a random subset of the limits.
func optionsFor(s model.Setup) Options {
	rng := rand.New(rand.NewPCG(s.Seed, 7))
	some := func(low int) int { return low * rng.IntN(2) }
	o := Options{Peers: s.Peers, Seed: s.Seed, Embedded: true, HTTP: true, Disks: s.Disks, Limits: Limits{LargeBlockBytes: s.ChunkBytes / 4,
		PackBytes: int64(some(3 * s.ChunkBytes)), GCBatch: some(2), ChangeFeed: some(8), LostBlocks: some(3)}}
	o.ZoneLink = ZoneLink{Delay: s.Delay, Rate: s.Rate}
	o.ClockOffset = s.ClockOffset
	snapshots := rng.IntN(3) == 0
	o.Limits.GCMarks, o.Limits.AddBatchBytes = some(4), s.BatchBytes
	o.TuneConsensus = func(c *consensus.Config) {
		c.HeartbeatTimeout, c.CommitTimeout = 2*time.Second, 500*time.Millisecond // heartbeats would be most of the cost
		if snapshots {
			smallSnapshots(c)
			c.SnapshotThreshold = 40
		}
	}
	o.ConfigurePeer = func(number int, c *config.Config) {
		c.Users = map[string]string{model.AdminUser: model.AdminPassword}
		c.BelowMaxGrace, c.ScrubInterval, c.FetchBytes = model.Grace, 0, config.Bytes(s.FetchRate)
		c.IPFSReadCache = 0 // it would hide a loss for a minute
		if zone := s.Zone(number); zone != "" {
			c.Tags = map[string]string{"zone": zone}
		}
	}
	return o
}

// modelDriver lets the combined test use a simulated cluster.
type modelDriver struct {
	cluster    *Cluster
	nemesis    nemesis
	offered    []cid.Cid
	transports map[model.Peer]*http.Transport
	histories  []*history // one for each call of Race
}

func (d *modelDriver) peer(p model.Peer) *Peer { return d.cluster.Peers()[p.Number] }

func (d *modelDriver) Endpoint(p model.Peer) model.Endpoint {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		name, _, _ := strings.Cut(address, ":")
		return d.peer(p).Dial(ctx, name)
	}
	if d.transports[p] == nil {
		d.transports[p] = &http.Transport{DialContext: dial, DisableKeepAlives: true}
	}
	return model.Endpoint{Transport: d.transports[p],
		REST: "http://restapi", Proxy: "http://ipfsproxy", Pinning: "http://pinsvc", Gateway: "http://ipfs.gateway"}
}

func (*modelDriver) Balancer() (model.Endpoint, bool) { return model.Endpoint{}, false }

func (d *modelDriver) Peers() (peers []model.Peer) {
	for _, p := range d.cluster.Peers() {
		peers = append(peers, model.Peer{Number: p.number, ID: p.ID})
	}
	return peers
}

func (d *modelDriver) Join() model.Peer {
	p := d.cluster.Join()
	return model.Peer{Number: p.number, ID: p.ID}
}

// Faults leaves out the two that are steps of the model.
func (*modelDriver) Faults() (names []string) {
	for _, f := range faults {
		if f.name != "corrupt blocks" && f.name != "drain a peer" {
			names = append(names, f.name)
		}
	}
	return names
}

func (d *modelDriver) Inject(name string, seed uint64) {
	d.nemesis.rng = rand.New(rand.NewPCG(seed, 8))
	d.nemesis.inject(name)
}

func (d *modelDriver) Stop(p model.Peer) { d.peer(p).Stop() }

func (d *modelDriver) Isolate(p model.Peer) { d.cluster.Isolate(d.peer(p), true) }

func (d *modelDriver) IsolateZone(p model.Peer) { d.cluster.CutZone(d.peer(p).Zone(), true) }

func (d *modelDriver) FreezeDisks(p model.Peer) { d.peer(p).FreezeDisks() }

func (d *modelDriver) LosePackets(p model.Peer) { d.cluster.LosePackets(d.peer(p), model.PacketLoss) }

func (d *modelDriver) Heal() {
	d.nemesis.undoAll()
	d.cluster.Heal()
	d.cluster.Start()
}

func (d *modelDriver) Destroy(p model.Peer) { d.peer(p).Destroy() }

func (d *modelDriver) Remove(p model.Peer, request func() bool) {
	if proc := d.peer(p).proc.Load(); proc != nil {
		proc.mayExit.Store(true) // it exits when it learns of its removal
	}
	if request() {
		d.peer(p).removed = true
		d.Destroy(p)
	}
}

func (d *modelDriver) LoseDisk(p model.Peer, disk int) { d.peer(p).LoseDisk(disk) }

func (d *modelDriver) Rot(p model.Peer, seed uint64) (rotten []cid.Cid) {
	stored, _ := d.peer(p).StoredBlocks() // none if it is down
	rng := rand.New(rand.NewPCG(seed, 9))
	for _, c := range stored {
		if rng.IntN(2) == 0 && d.peer(p).rotInPacks(c) {
			rotten = append(rotten, c)
		}
	}
	return rotten
}

var _ model.Racer = (*modelDriver)(nil)

func (d *modelDriver) Race(namespace string, beside func()) {
	c := d.cluster
	c.namespace, d.histories = namespace, append(d.histories, c.history)
	w := &Workload{Clients: 5, Keys: model.RaceKeys, Each: 1000, Think: time.Second}
	w.Begin(c)
	beside()
	w.End()
	c.Check()
	c.namespace, c.history = "", &history{}
}

var _ model.Storage = (*modelDriver)(nil)

func (d *modelDriver) CopyStores(p model.Peer) func(model.Store) {
	putBack := d.peer(p).CopyFiles()
	return func(store model.Store) { putBack(d.pathOf(p, store)) }
}

func (d *modelDriver) EmptyStore(p model.Peer, store model.Store) {
	d.peer(p).EmptyDir(d.pathOf(p, store))
}

func (d *modelDriver) pathOf(p model.Peer, store model.Store) string {
	switch c := d.peer(p).config; store {
	case model.Database:
		return path.Join(c.Repository(dir), "pebbleds")
	case model.LastDisk:
		return c.IPFSDisks[len(c.IPFSDisks)-1]
	default:
		return c.Repository(dir)
	}
}

func (d *modelDriver) LimitSpace(p model.Peer, room int) func() {
	return d.peer(p).LimitPacks(int64(room))
}

func (d *modelDriver) pinset(p model.Peer) admin.Pinset {
	return admin.DialPinset(dir, func(ctx context.Context) (net.Conn, error) { return d.peer(p).Dial(ctx, "admin") })
}

func (d *modelDriver) Export(ctx context.Context, p model.Peer) ([]byte, error) {
	var out bytes.Buffer
	w := backup.NewWriter(&out)
	_, err := d.pinset(p).Dump(ctx, "", func(uint64) error { return nil }, w.WriteRecord)
	err = errors.Join(err, w.End())
	return out.Bytes(), err
}

func (d *modelDriver) planImport(ctx context.Context, p model.Peer, export []byte, revert []string, replace bool) (*importer.Importer, error) {
	i := importer.New(bytes.NewReader(export), importer.Options{Rules: backup.Rules{Memory: backup.NewMemory(), Now: d.cluster.now()}, Replace: replace,
		SkipTokens: true, Choices: importer.Choices{Revert: revert, KeepChanges: true}, Kinds: daemon.RecordKinds(), Log: io.Discard})
	if err := i.Check(); err != nil {
		return i, err
	}
	return i, i.Plan(ctx, d.pinset(p))
}

func (d *modelDriver) PlanReplace(ctx context.Context, p model.Peer, export []byte) (int, error) {
	i, err := d.planImport(ctx, p, export, nil, true)
	_, records := i.Removals()
	return records, err
}

func (d *modelDriver) Import(ctx context.Context, p model.Peer, export []byte, revert []string) error {
	i, err := d.planImport(ctx, p, export, revert, false)
	if err != nil {
		return err
	}
	if err := i.Apply(ctx); err != nil {
		return errors.Join(model.ErrPartial, err)
	}
	return nil
}

func (d *modelDriver) Stored(_ context.Context, p model.Peer) ([]cid.Cid, error) {
	return d.peer(p).StoredBlocks()
}

func (d *modelDriver) Offer(content []blocks.Block) []multiaddr.Multiaddr {
	before := d.offered
	d.offered = nil
	for _, b := range content {
		d.offered = append(d.offered, b.Cid())
	}
	d.cluster.WithdrawBlocks(slices.DeleteFunc(before, func(c cid.Cid) bool { return slices.Contains(d.offered, c) }))
	d.cluster.PublishBlocks(content)
	return d.cluster.Origin.addresses()
}

// Fetch uses a gateway, because the simulation has no stock Kubo.
func (d *modelDriver) Fetch(ctx context.Context, from model.Peer, root cid.Cid) ([]byte, error) {
	return model.Gateway(ctx, d.Endpoint(from), "/ipfs/"+root.String()+"?format=car")
}
