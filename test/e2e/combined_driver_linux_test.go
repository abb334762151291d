//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// processes lets the combined test use the test deployment.
type processes struct {
	t       *testing.T
	d       *fixture.Deployment
	setup   model.Setup
	reader  *fixture.Kubo
	offered []cid.Cid

	mu                    sync.Mutex // for Clients, which runs beside a fault
	peers                 []*fixture.Peer
	stopped, frozen, gone map[*fixture.Peer]bool
}

func startProcesses(t *testing.T, s model.Setup) *processes {
	c := &processes{t: t, setup: s, stopped: map[*fixture.Peer]bool{}, frozen: map[*fixture.Peer]bool{}, gone: map[*fixture.Peer]bool{}}
	env := []string{fmt.Sprint("CLUSTER_REPAIR_BELOW_MAX_GRACE=", model.Grace), fmt.Sprint("CLUSTER_PINS_BYTES_PER_SECOND=", s.FetchRate)}
	if s.Delay > 0 {
		env = append(env, "CLUSTER_RAFT_HEARTBEAT_TIMEOUT=1s")
	}
	var sites []fixture.Site
	for number := range s.Peers {
		sites = append(sites, c.site(number))
	}
	c.d = fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Prepare: func(_ *fixture.Deployment, p *fixture.Peer) { c.prepare(p) },
		Sites: sites, Link: fixture.Link{Delay: s.Delay, Rate: float64(s.Rate)},
		Disks: s.Enables([]string{"faults"}), Env: env})
	c.reader = c.d.StartKubo("reader", `{"Provide": {"Enabled": false}}`)
	return c
}

func (c *processes) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func diskOf(p *fixture.Peer, disk int) string { return filepath.Join(p.Home, fmt.Sprint("disk", disk)) }

func (c *processes) site(number int) fixture.Site { return fixture.Site{Zone: c.setup.Zone(number)} }

func (c *processes) prepare(p *fixture.Peer) {
	var disks []string
	for disk := range c.setup.Disks {
		disks = append(disks, diskOf(p, disk))
		c.check(os.Mkdir(diskOf(p, disk), 0o700))
	}
	if len(disks) > 0 {
		p.Env = append(p.Env, "CLUSTER_IPFS_DISKS="+strings.Join(disks, ","))
	}
	c.peers = append(c.peers, p)
}

// live returns the peers that are not gone for good.
func (c *processes) live() []*fixture.Peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.peers), func(p *fixture.Peer) bool { return c.gone[p] })
}

func (c *processes) Endpoint(p model.Peer) model.Endpoint {
	const local = "http://127.0.0.1:"
	return model.Endpoint{Transport: c.peers[p.Number].HTTP.Transport, REST: local + "9094", Proxy: local + "9095", Pinning: local + "9097", Gateway: local + "8080"}
}

// Balancer is of use while one of the three peers that nginx knows is left.
func (c *processes) Balancer() (model.Endpoint, bool) {
	u, first := c.d.URL, c.d.Peers
	known := []*fixture.Peer{first[0], first[len(first)/3], first[2*len(first)/3]}
	return model.Endpoint{Transport: c.d.Admin.HTTP.Transport, REST: u.REST, Proxy: u.Proxy, Pinning: u.Pinning, Gateway: u.Gateway},
		slices.ContainsFunc(c.live(), func(p *fixture.Peer) bool { return slices.Contains(known, p) })
}

func (c *processes) Peers() (peers []model.Peer) {
	for number, p := range c.peers {
		peers = append(peers, model.Peer{Number: number, ID: p.ID})
	}
	return peers
}

func (c *processes) Join() model.Peer {
	member, p := c.live()[0], c.d.NewPeerAt(fmt.Sprint("peer", len(c.peers)), c.site(len(c.peers)))
	c.prepare(p)
	p.Run("cluster-service", "join", member.Run("cluster-service", "token", "create"))
	p.Start()
	c.awaitReady()
	return model.Peer{Number: len(c.peers) - 1, ID: p.ID}
}

func (*processes) Faults() []string {
	return []string{"kill a peer", "kill all", "stop a peer", "freeze a peer", "isolate a peer", "isolate a zone", "cut a link", "lossy peer", "frozen disk"}
}

func (c *processes) Inject(fault string, seed uint64) {
	rng, live := rand.New(rand.NewPCG(seed, 8)), c.live()
	rng.Shuffle(len(live), func(i, j int) { live[i], live[j] = live[j], live[i] })
	switch p := live[0]; {
	case fault == "kill all":
		c.kill(live...)
	case fault == "kill a peer":
		c.kill(p)
	case fault == "lossy peer":
		p.Lose(model.PacketLoss)
	case fault == "isolate a zone" && p.Zone != nil:
		p.Zone.CutOff()
	case fault == "isolate a peer", fault == "isolate a zone":
		p.CutOff()
	case fault == "cut a link":
		p.CutFrom(live[1].Machine)
	case c.stopped[p] || c.frozen[p]:
	case fault == "frozen disk":
		p.FreezeDisk()
	case fault == "stop a peer":
		p.ThawDisk()
		p.Stop()
		c.stopped[p] = true
	case fault == "freeze a peer":
		p.Signal(syscall.SIGSTOP)
		c.frozen[p] = true
	}
}

func (c *processes) kill(peers ...*fixture.Peer) {
	for _, p := range peers {
		p.Kill()
		c.stopped[p], c.frozen[p] = true, false
	}
}

func (c *processes) Stop(p model.Peer) {
	c.peers[p.Number].ThawDisk()
	c.peers[p.Number].Stop()
	c.stopped[c.peers[p.Number]] = true
}

func (c *processes) Isolate(p model.Peer) { c.peers[p.Number].CutOff() }

func (c *processes) IsolateZone(p model.Peer) { c.peers[p.Number].Zone.CutOff() }

func (c *processes) FreezeDisks(p model.Peer) { c.peers[p.Number].FreezeDisk() }

func (c *processes) LosePackets(p model.Peer) { c.peers[p.Number].Lose(model.PacketLoss) }

func (c *processes) Heal() {
	c.d.Heal()
	for _, p := range c.live() {
		if p.ThawDisk(); c.frozen[p] {
			p.Signal(syscall.SIGCONT)
		}
	}
	for _, p := range c.live() {
		if c.stopped[p] {
			p.Start()
		}
	}
	clear(c.frozen)
	clear(c.stopped)
	c.awaitReady()
}

func (c *processes) awaitReady() {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	for _, p := range c.live() {
		for err := p.REST.Ready(ctx); err != nil; err = p.REST.Ready(ctx) {
			if ctx.Err() != nil {
				c.t.Fatalf("%s is not ready: %v", p.Name, err)
			}
			<-time.After(100 * time.Millisecond)
		}
	}
}

func (c *processes) Destroy(victim model.Peer) {
	p := c.peers[victim.Number]
	c.kill(p)
	c.check(os.RemoveAll(p.Dir))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gone[p] = true
}

func (c *processes) Remove(p model.Peer, request func() bool) {
	if request() {
		c.Destroy(p)
	}
}

func (c *processes) LoseDisk(p model.Peer, disk int) {
	dir := diskOf(c.peers[p.Number], disk)
	c.check(os.Rename(dir, dir+"-lost"))
}

func (c *processes) Rot(p model.Peer, seed uint64) (rotten []cid.Cid) {
	c.peers[p.Number].ThawDisk() // or the test itself would wait
	rng := rand.New(rand.NewPCG(seed, 9))
	_ = filepath.WalkDir(c.peers[p.Number].Home, func(path string, _ fs.DirEntry, _ error) error { // GC may remove a pack meanwhile
		if strings.HasSuffix(path, ".car") {
			rotten = append(rotten, rotPack(path, rng)...)
		}
		return nil
	})
	return rotten
}

// rotPack changes a byte of some blocks, as far as the pack can be read.
func rotPack(path string, rng *rand.Rand) (rotten []cid.Cid) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	defer file.Close()
	pack, err := car.NewBlockReader(file)
	for err == nil {
		var block *car.BlockMetadata
		if block, err = pack.SkipNext(); err != nil || rng.IntN(2) == 0 {
			continue
		}
		const prefix = 64 // the length and the CID are shorter
		at, b := int64(block.SourceOffset)+prefix, []byte{0}
		if _, err = file.ReadAt(b, at); err == nil {
			_, err = file.WriteAt([]byte{b[0] + 1}, at)
			rotten = append(rotten, block.Cid)
		}
	}
	return rotten
}

func (c *processes) Export(ctx context.Context, p model.Peer) ([]byte, error) {
	export, err := c.peers[p.Number].Try(ctx, "cluster-service", "state", "export")
	return []byte(export + "\n"), err
}

func (c *processes) Import(ctx context.Context, p model.Peer, export []byte, revert []string) error {
	file := filepath.Join(c.d.Dir, "export.ndjson")
	c.check(os.WriteFile(file, export, 0o600))
	_, err := c.peers[p.Number].Try(ctx, "cluster-service", "state", "import", "--skip-tokens", "--keep-changes", "--revert="+strings.Join(revert, ","), file)
	if err != nil && strings.Contains(err.Error(), "keeps fewer blocks") { // the exit code does not tell a refusal from a failure
		return api.Errorf(api.CodeInvalid, "%w: %s", model.ErrPartial, err.Error())
	}
	return err
}

func (c *processes) PlanReplace(ctx context.Context, p model.Peer, export []byte) (records int, _ error) {
	file := filepath.Join(c.d.Dir, "export.ndjson")
	c.check(os.WriteFile(file, export, 0o600))
	out, err := c.peers[p.Number].Command(ctx, "cluster-service", "state", "import", "--skip-tokens", "--keep-changes", "--replace", "--dry-run", file).CombinedOutput()
	if err == nil {
		_, counts, _ := strings.Cut(string(out), "would remove ")
		_, err = fmt.Sscanf(counts, "%d pins and %d records", new(int), &records)
	}
	return records, err
}

// emptyDirectory is the first MFS root.
const emptyDirectory = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"

func (c *processes) Stored(ctx context.Context, p model.Peer) (stored []cid.Cid, _ error) {
	refs, err := c.peers[p.Number].Try(ctx, "ipfs", "--api", "/ip4/127.0.0.1/tcp/9095", "--api-auth", "basic:"+model.AdminUser+":"+model.AdminPassword, "refs", "local")
	for ref := range strings.FieldsSeq(refs) {
		if block := cid.MustParse(ref); block.Hash().B58String() != emptyDirectory {
			stored = append(stored, block)
		}
	}
	return stored, err
}

func (c *processes) Offer(content []blocks.Block) []multiaddr.Multiaddr {
	var offered []cid.Cid
	for _, b := range content {
		offered = append(offered, b.Cid())
	}
	if slices.ContainsFunc(c.offered, func(old cid.Cid) bool { return !slices.Contains(offered, old) }) {
		c.d.Outside.Run("ipfs", "repo", "gc")
	}
	if len(content) > 0 && !slices.Equal(offered, c.offered) {
		c.check(os.WriteFile(filepath.Join(c.d.Outside.Home, "offered.car"), model.CAR(content), 0o600))
		c.d.Outside.Run("ipfs", "dag", "import", "--pin-roots=false", "offered.car")
	}
	c.offered = offered
	return []multiaddr.Multiaddr{multiaddr.StringCast(c.d.Outside.Addr)}
}

// Fetch reads over bitswap, with a Kubo that has no block and is connected to the peers.
func (c *processes) Fetch(ctx context.Context, _ model.Peer, root cid.Cid) ([]byte, error) {
	connect := []string{"swarm", "connect"}
	for _, p := range c.live() {
		id, err := p.REST.ID(ctx)
		if err != nil {
			return nil, err
		}
		connect = append(connect, fmt.Sprintf("/ip4/%s/tcp/4001/p2p/%s", p.IP, id.IPFS.ID))
	}
	if _, err := c.reader.Try(ctx, "ipfs", connect...); err != nil {
		return nil, err
	}
	if _, err := c.reader.Try(ctx, "sh", "-c", "ipfs repo gc && ipfs --timeout 30s dag export "+root.String()+" >read.car"); err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(c.reader.Home, "read.car"))
}
