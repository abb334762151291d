package forecast

import (
	"errors"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

// Peer is a simulated peer.
type Peer struct {
	Name     string            `json:"name"`
	Capacity uint64            `json:"capacity_bytes"`
	Used     uint64            `json:"used_bytes"` // bytes in use: before the simulation in Config, after it in Result
	Tags     map[string]string `json:"tags,omitempty"`
}

// Pin is a simulated pin.
type Pin struct {
	Cid   cid.Cid
	Bytes uint64
}

// Pins is a list of pins generated on demand, so that it need not fit in memory.
type Pins struct {
	Count int
	At    func(int) Pin
}

// Config describes a simulation.
type Config struct {
	Peers    []Peer
	Pins     Pins
	Replicas int
	SpreadBy []string // tags, as for allocator.NewPeers
}

// SizeToFill returns the mean pin size, in bytes, at which the given number of pins fills the peers
// to the fraction part of their capacity.
func (c Config) SizeToFill(part float64, pins int) uint64 {
	space := 0.0
	for _, p := range c.Peers {
		space += part*float64(p.Capacity) - float64(p.Used)
	}
	return uint64(max(space, 0) / float64(max(pins*c.Replicas, 1)))
}

// snapshotEvery is the number of pins placed before the allocator sees the peers' updated usage, as
// with a chunk of a bulk write.
const snapshotEvery = 1024

// Cluster is a simulated cluster after all pins were placed.
type Cluster struct {
	cfg     Config
	ids     []peer.ID
	at      map[peer.ID]int32
	used    []uint64 // bytes per peer
	pins    []uint64
	holders []int32 // cfg.Replicas peer indexes per pin
	bytes   uint64  // total size of all replicas
}

// unplaced marks a replica that found no peer.
const unplaced = -1

// maxReplicas limits the replicas in one simulation, which keeps its memory to about 1 GB.
const maxReplicas = 250_000_000

// Play runs the simulation, placing the pins in order. Errors: invalid.
func Play(cfg Config) (*Cluster, error) {
	if cfg.Replicas > 0 && cfg.Pins.Count > maxReplicas/cfg.Replicas {
		return nil, api.Errorf(api.CodeInvalid, "%d pins with %d replicas each exceed the simulation's limit of %d replicas; "+
			"use fewer, larger pins", cfg.Pins.Count, cfg.Replicas, maxReplicas)
	}
	c := &Cluster{cfg: cfg, at: map[peer.ID]int32{}, used: make([]uint64, len(cfg.Peers)), pins: make([]uint64, len(cfg.Peers)),
		holders: make([]int32, 0, cfg.Pins.Count*cfg.Replicas)}
	for i, p := range cfg.Peers {
		id := peer.ID(p.Name) // never dialed, so it need not be valid
		if _, twice := c.at[id]; twice {
			return nil, api.Errorf(api.CodeInvalid, "duplicate peer name %q", p.Name)
		}
		c.ids, c.at[id], c.used[i] = append(c.ids, id), int32(i), p.Used
	}
	var peers *allocator.Peers
	for n := range cfg.Pins.Count {
		if n%snapshotEvery == 0 {
			peers = c.snapshot(c.used, -1)
		}
		pin := cfg.Pins.At(n)
		got, err := peers.Place(c.request(pin, nil))
		if err != nil && !errors.Is(err, api.ErrNotEnoughPeers) {
			return nil, err
		}
		for _, id := range got.Allocations {
			i := c.at[id]
			c.holders = append(c.holders, i)
			c.addUsage(c.used, i, pin.Bytes)
			c.pins[i]++
			c.bytes += pin.Bytes
		}
		for len(c.holders) < (n+1)*cfg.Replicas {
			c.holders = append(c.holders, unplaced)
		}
	}
	return c, nil
}

func (c *Cluster) request(pin Pin, have []peer.ID) allocator.Request {
	return allocator.Request{Cid: pin.Cid, Min: c.cfg.Replicas, Max: c.cfg.Replicas, Have: have, Copied: true}
}

// addUsage adds bytes to a peer's usage, up to its capacity.
func (c *Cluster) addUsage(used []uint64, i int32, bytes uint64) {
	used[i] = min(used[i]+bytes, c.cfg.Peers[i].Capacity)
}

// snapshot returns the peers with the given usage. lost is the index of a lost peer, or -1.
func (c *Cluster) snapshot(used []uint64, lost int) *allocator.Peers {
	out := make([]allocator.Candidate, len(c.ids))
	for i, p := range c.cfg.Peers {
		out[i] = allocator.Candidate{ID: c.ids[i], Free: p.Capacity - used[i], Used: used[i], Usable: i != lost,
			Live: i != lost, Tags: p.Tags, Why: "it is lost"}
	}
	return allocator.NewPeers(out, c.cfg.SpreadBy)
}

// Move is the data movement caused by losing or adding a peer.
type Move struct {
	Peer  string  `json:"peer"`
	Added bool    `json:"added"`       // false if the peer was lost
	Bytes uint64  `json:"moved_bytes"` // bytes that change peers
	Ideal uint64  `json:"ideal_bytes"` // the minimum: what the lost peer held or the new peer gets
	Ratio float64 `json:"ratio"`       // Bytes/Ideal; 1 means no needless movement
	Share float64 `json:"share"`       // Bytes as a fraction of the total size of all replicas
	// Highest is the used fraction of the fullest peer's capacity, after the lost replicas are replaced.
	Highest float64 `json:"highest_fill,omitempty"`
	// Unplaced counts the pins that lack a replica after a loss because no peer has space.
	Unplaced int `json:"unplaced_pins,omitempty"`
}

func (m *Move) finish(all uint64) {
	m.Ratio = float64(m.Bytes) / float64(max(m.Ideal, 1))
	m.Share = float64(m.Bytes) / float64(max(all, 1))
}

// Lose simulates the loss of the peer with index lost and reports the data that must be copied.
func (c *Cluster) Lose(lost int) (Move, error) {
	out := Move{Peer: c.cfg.Peers[lost].Name}
	used := slices.Clone(c.used)
	peers, moved := c.snapshot(c.used, lost), 0
	for n := range c.cfg.Pins.Count {
		holders := c.holders[n*c.cfg.Replicas : (n+1)*c.cfg.Replicas]
		if !slices.Contains(holders, int32(lost)) {
			continue
		}
		pin, have := c.cfg.Pins.At(n), make([]peer.ID, 0, len(holders))
		for _, i := range holders {
			have = append(have, c.ids[i])
		}
		got, err := peers.Place(c.request(pin, have))
		if err != nil {
			out.Unplaced++
			continue
		}
		out.Ideal += pin.Bytes
		for _, id := range got.Added {
			out.Bytes += pin.Bytes
			c.addUsage(used, c.at[id], pin.Bytes)
		}
		if moved++; moved%snapshotEvery == 0 {
			peers = c.snapshot(used, lost)
		}
	}
	out.finish(c.bytes)
	for i := range used {
		if i != lost {
			out.Highest = max(out.Highest, fill(used[i], c.cfg.Peers[i].Capacity))
		}
	}
	return out, nil
}

// maxAddSample limits the pins that Add simulates; the result is scaled up.
const maxAddSample = 100_000

// Add reports what would move if all pins were placed from scratch with one more peer. A real
// cluster moves nothing automatically: the new peer gets a larger share of new pins.
func (c *Cluster) Add(p Peer) (Move, error) {
	out := Move{Peer: p.Name, Added: true}
	cfg := c.cfg
	cfg.Pins.Count = min(cfg.Pins.Count, maxAddSample)
	before, after := emptyPeers(cfg, nil), emptyPeers(cfg, &p)
	total := uint64(0)
	for n := range cfg.Pins.Count {
		pin := cfg.Pins.At(n)
		old, err := before.Place(c.request(pin, nil))
		if err != nil {
			continue // fewer peers than replicas
		}
		now, err := after.Place(c.request(pin, nil))
		if err != nil {
			return out, err
		}
		total += pin.Bytes * uint64(len(now.Allocations))
		for _, id := range now.Allocations {
			if slices.Contains(old.Allocations, id) {
				continue
			}
			out.Bytes += pin.Bytes
			if id == newPeerID {
				out.Ideal += pin.Bytes
			}
		}
	}
	out.finish(total)
	scale := float64(c.bytes) / float64(max(total, 1))
	out.Bytes, out.Ideal = uint64(float64(out.Bytes)*scale), uint64(float64(out.Ideal)*scale)
	return out, nil
}

const newPeerID = peer.ID("\x00new")

// emptyPeers returns the configured peers with no usage, plus more if it is not nil.
func emptyPeers(cfg Config, more *Peer) *allocator.Peers {
	var out []allocator.Candidate
	for _, p := range cfg.Peers {
		out = append(out, allocator.Candidate{ID: peer.ID(p.Name), Free: p.Capacity, Usable: true, Live: true, Tags: p.Tags})
	}
	if more != nil {
		out = append(out, allocator.Candidate{ID: newPeerID, Free: more.Capacity, Usable: true, Live: true, Tags: more.Tags})
	}
	return allocator.NewPeers(out, cfg.SpreadBy)
}
