package allocator

import (
	"math"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
)

// Candidate is the allocator's view of one peer.
type Candidate struct {
	ID     peer.ID
	Free   uint64 // bytes available for new replicas
	Coming uint64 // estimated bytes allocated but not yet fetched; not yet subtracted from Free
	// Garbage is the bytes that GC could free. A peer whose Free is 0 is ineligible however much
	// garbage it has.
	Garbage uint64
	Used    uint64 // bytes stored plus Coming; 0 if unknown
	Usable  bool   // may get new replicas: up, healthy and not excluded
	Live    bool   // its replicas count: it is up, or expected back soon
	// Leaving marks a peer that is being drained. It gets no new replicas and its own do not count, but
	// while it is live it stays allocated until the caller has seen the new copies complete.
	Leaving bool
	// Resting marks a peer that is in maintenance or has just stopped. It keeps its replicas and gets new ones only to meet a pin's
	// minimum.
	Resting bool
	Most    uint64 // size limit in bytes for pins that it fetches; 0 means no limit
	// NoLevels is true if the peer does not support depth-limited pins.
	NoLevels bool
	Tags     map[string]string
	Silent   bool   // it has not reported its tags, and is assumed to meet any constraint
	Why      string // why it is not Usable, for messages; may be empty
}

// ineligible reports whether the peer can take no new replicas.
func (c *Candidate) ineligible() bool { return !c.Usable || c.Free == 0 || c.Leaving }

// Peers is a set of candidates prepared for placement. Preparing it costs as much as placing
// several pins, so reuse it. It is safe for concurrent use.
type Peers struct {
	all     []Candidate
	at      map[peer.ID]int // index into all
	weights []float64       // 0 for an ineligible peer
	fitsAll uint64          // size in bytes of the largest pin that every eligible peer accepts
	hashes  []uint64        // hashes of the peer IDs
	domains *spread.Domains
}

// NewPeers prepares candidates for placement. Replicas are spread across the values of the first
// tag in spread, then of the next tag within each value.
func NewPeers(candidates []Candidate, spread []string) *Peers {
	p := &Peers{all: make([]Candidate, 0, len(candidates)), at: make(map[peer.ID]int, len(candidates)), fitsAll: math.MaxUint64}
	for _, c := range candidates {
		if _, twice := p.at[c.ID]; twice {
			continue // the first entry wins
		}
		if !c.ineligible() {
			p.fitsAll = min(p.fitsAll, c.maxAccepted())
		}
		p.at[c.ID] = len(p.all)
		p.all = append(p.all, c)
		p.hashes = append(p.hashes, mix(fnv64(string(c.ID))))
	}
	p.weights = computeWeights(p.all)
	p.domains = newDomains(p.all, spread)
	return p
}

const (
	// fillGain is how strongly weights favor emptier peers: a peer that is one percentage point less
	// full than the others gets 50% more than its share.
	fillGain = 50
	// maxWeightFactor keeps a new, empty peer from getting all new pins.
	maxWeightFactor = 2
	// minWeightFactor is above zero because a pin may need exactly the fullest peers.
	minWeightFactor = 1.0 / 20
)

// computeWeights returns each peer's free space, scaled up for emptier peers and down for fuller
// ones. Weighting by free space alone evens out usage too slowly: while all disks are mostly empty,
// a peer that got large pins would keep getting as many as the others.
//
// The weights sum to the total free space. So no peer gets more than maxWeightFactor times its
// share, and the fuller peers still differ in weight while a new one fills up.
func computeWeights(all []Candidate) []float64 {
	out, fill, free := make([]float64, len(all)), make([]float64, len(all)), 0.0
	for i := range all {
		if c := &all[i]; !c.ineligible() {
			fill[i] = float64(c.Used) / (float64(c.Used) + float64(c.Free))
			free += float64(c.Free)
		}
	}
	for low, high := 0.0, 1.0; high-low > 1e-5; { // bisect for the fill level at which a peer's weight equals its free space
		level, sum := (low+high)/2, 0.0
		for i := range all {
			if c := &all[i]; !c.ineligible() {
				out[i] = float64(c.Free) * min(max(1+fillGain*(level-fill[i]), minWeightFactor), maxWeightFactor)
				sum += out[i]
			}
		}
		if sum > free {
			high = level
		} else {
			low = level
		}
	}
	return out
}

func newDomains(all []Candidate, tags []string) *spread.Domains {
	return spread.New(tags, len(all), func(i int) map[string]string { return all[i].Tags })
}

// violationPenalty exceeds any overlap. It is added for a peer that violates the pin's constraints.
const violationPenalty = 1 << 62

// Violates reports whether the peer is known to lack a required tag, or to have an avoided one.
func (c *Candidate) Violates(require, avoid []string) bool {
	return !c.Silent && !tagsMatch(c.Tags, require, avoid)
}

// Violating returns the peers that lack a required tag or have an avoided one.
func (p *Peers) Violating(require, avoid []string) (ids []peer.ID) {
	for i := 0; i < len(p.all) && len(require)+len(avoid) > 0; i++ {
		if p.all[i].Violates(require, avoid) {
			ids = append(ids, p.all[i].ID)
		}
	}
	return ids
}

// tagsMatch reports whether tags meet the TAG=VALUE constraints. If require lists several values
// for a tag, any of them matches.
func tagsMatch(tags map[string]string, require, avoid []string) bool {
	for _, term := range avoid {
		if name, value, _ := strings.Cut(term, "="); tags[name] == value {
			return false
		}
	}
	for _, term := range require {
		name, _, _ := strings.Cut(term, "=")
		if !slices.Contains(require, name+"="+tags[name]) {
			return false
		}
	}
	return true
}

// Candidates returns a copy of the candidates, without duplicates.
func (p *Peers) Candidates() []Candidate { return slices.Clone(p.all) }
