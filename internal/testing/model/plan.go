package model

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Plan is one run. Without Steps, the run generates them from the seed.
type Plan struct {
	Setup
	Steps []Step

	variant *variant // nil unless Check has made the plan
}

// Setup is what a seed decides before the first step.
type Setup struct {
	Seed       uint64
	Peers      int
	Zones      int    `json:",omitempty"` // 0 means that peers have no tags
	Disks      int    `json:",omitempty"` // directories in ipfs.disks
	FetchRate  uint64 `json:",omitempty"` // pins.bytes_per_second
	ChunkBytes int    // of the content; large enough for packs
	BatchBytes int    `json:",omitempty"` // of an add; 0 means the real size, which no item reaches
	Length     int    // number of steps to generate
	Topology

	// ClockOffset is how far the wall clocks of all peers and clients are ahead of time.Now.
	ClockOffset time.Duration `json:",omitempty"`

	Features   []Feature `json:",omitempty"`
	Items      []string  `json:",omitempty"` // the part of the pool that the steps use
	Namespaces []string  // those in which the steps write

	Property Property    `json:",omitempty"`
	Code     api.Erasure `json:",omitempty"` // of SameInEveryForm
}

// Feature is a group of steps that a seed enables together.
type Feature string

// The features. Steps without one are always enabled.
const (
	forms     Feature = "forms"     // shards, erasure codes and conversions
	lifetimes Feature = "lifetimes" // depth, expiry, protection and tokens with few scopes
	trash     Feature = "trash"
	apis      Feature = "apis" // bulk writes, uploads, the proxy and the Pinning Service API
	syncs     Feature = "syncs"
	names     Feature = "names"
	follows   Feature = "follows"
	files     Feature = "files"
	denials   Feature = "denials"
	exports   Feature = "exports"
	backups   Feature = "backups"
	tenants   Feature = "tenants"
	moves     Feature = "moves" // membership, drains, rebalancing and retired disks
	faults    Feature = "faults"
	losses    Feature = "losses"    // permanent, within what was promised
	disasters Feature = "disasters" // losses beyond that, and pins of content that no node has

	stores   Feature = "stores"   // a store of a peer is absent, or goes back in time
	space    Feature = "space"    // the disks fill
	overlaps Feature = "overlaps" // requests of several clients at once
	absences Feature = "absences" // outages that pass the cluster's timers
)

// chances has the percentage of seeds that enable each feature. Few features at once make it likely that a
// sequence of particular steps occurs, and every combination has some seeds.
var chances = []featureChance{
	{forms, 65}, {lifetimes, 30}, {trash, 30}, {apis, 25}, {syncs, 20}, {names, 15}, {follows, 20}, {files, 15},
	{denials, 15}, {exports, 30}, {backups, 35}, {tenants, 15}, {moves, 25}, {faults, 45}, {losses, 45}, {disasters, 25},
}

// rareChances is the same for the features that no property uses, most of which cost much simulated time.
var rareChances = []featureChance{
	{stores, 8},
	{space, 6},
	{overlaps, 15},
	{absences, 5},
}

type featureChance struct {
	Feature
	percent int
}

func (s *Setup) drawFeatures(rng *rand.Rand, from []featureChance) {
	for _, chance := range from {
		if rng.IntN(100) < chance.percent {
			s.Features = append(s.Features, chance.Feature)
		}
	}
}

// NewPlan returns the plan of a seed.
func NewPlan(seed uint64) Plan {
	s, rng := newSetup(seed), rand.New(rand.NewPCG(seed, 11))
	if s.drawFeatures(rng, rareChances); s.has(stores) && !s.has(files) && rng.IntN(2) == 0 {
		s.Features = append(s.Features, files) // the root of MFS is in the database
	}
	s.drawTopology(rand.New(rand.NewPCG(seed, 10)))
	s.drawAdds(rand.New(rand.NewPCG(seed, 13)))
	if clocks := rand.New(rand.NewPCG(seed, 12)); clocks.IntN(10) == 0 {
		s.ClockOffset = 72 * time.Hour
		if clocks.IntN(2) == 0 && !s.has(follows) { // by time.Now, which boxo reads, a followed record would be expired
			s.ClockOffset = -s.ClockOffset
		}
	}
	return Plan{Setup: s}
}

// drawAdds lets most items fill several batches, and gives a setup with zones an item that is pinned early.
func (s *Setup) drawAdds(rng *rand.Rand) {
	s.BatchBytes = oneOf(rng, 0, 2, 2, 3) * s.ChunkBytes
	if s.Zones > 0 && !slices.ContainsFunc(s.Items, isSmall) {
		s.Items = append(s.Items, oneOf(rng, smallItems...))
	}
}

func newSetup(seed uint64) Setup {
	rng := rand.New(rand.NewPCG(seed, 0x5e7))
	s := Setup{Seed: seed, Peers: oneOf(rng, 3, 4, 4, 4, 5, 5, 6), Zones: oneOf(rng, 0, 0, 2, 3), Disks: oneOf(rng, 0, 0, 2, 3),
		FetchRate: oneOf[uint64](rng, 0, 64<<10), ChunkBytes: 32 << 10, Length: 40}
	if s.drawFeatures(rng, chances); s.has(disasters) && !s.has(losses) {
		s.Features = append(s.Features, losses)
	}
	s.Items = someOf(rng, itemNames, 1+rng.IntN(4))
	if !slices.Contains(s.Items, "site1") { // the others are in it, or share blocks with it
		s.Items = append(s.Items, "site1")
	}
	if !slices.Contains(s.Items, "a") && !slices.Contains(s.Items, "b") { // a part of it that spans several shards
		s.Items = append(s.Items, oneOf(rand.New(rand.NewPCG(seed, 3)), "a", "b"))
	}
	s.Namespaces = someOf(rng, []string{api.DefaultNamespace, "alice", "bob"}, oneOf(rng, 1, 1, 2, 2, 3))
	return s
}

// Enables reports whether the setup has all the features. A ClockOffset counts as the feature "clocks".
func (s Setup) Enables(features []string) bool {
	return !slices.ContainsFunc(features, func(f string) bool { return !s.has(Feature(f)) && (f != "clocks" || s.ClockOffset == 0) })
}

func (s Setup) has(f Feature) bool { return f == "" || slices.Contains(s.Features, f) }

// Step is one operation or fault. Its kind decides which fields it uses.
type Step struct {
	Kind      string
	Namespace string `json:",omitempty"`
	By        actor  `json:",omitempty"`
	Item      string `json:",omitempty"`
	Old       string `json:",omitempty"` // the item that Item replaces or updates
	Name      string `json:",omitempty"` // of a sync, an IPNS name, a request, an export or a snapshot; what is sick or absent
	Peer      int    `json:",omitempty"`
	Count     int    `json:",omitempty"`

	Min, Max int           `json:",omitempty"` // replication; 0 means the default
	Form     string        `json:",omitempty"` // "whole", "shards" or an erasure code
	Direct   bool          `json:",omitempty"`
	Protect  bool          `json:",omitempty"`
	Force    bool          `json:",omitempty"`
	Amend    bool          `json:",omitempty"` // a pin keeps the options that it does not name, instead of replacing all
	Outside  bool          `json:",omitempty"` // a node outside the cluster offers the item
	For      time.Duration `json:",omitempty"` // until the expiry, of a trash or an outage, or to wait

	// Everywhere asks for a copy on every peer. The model expects only the default replication of it.
	Everywhere bool `json:",omitempty"`

	// Fault begins at a random time during or shortly after the step, and lasts until a step needs it to end.
	Fault string `json:",omitempty"`
	Seed  uint64 // for the choices that are left, such as the peer that gets the request
}

// String returns the plan in the form that ParsePlan reads: the setup and each step as a line of JSON.
func (p Plan) String() string {
	var out bytes.Buffer
	lines := json.NewEncoder(&out)
	_ = lines.Encode(p.Setup) // neither type can fail to encode
	for _, step := range p.Steps {
		_ = lines.Encode(step)
	}
	return out.String()
}

// ParsePlan reads the result of Plan.String.
func ParsePlan(text []byte) (p Plan, _ error) {
	lines := json.NewDecoder(bytes.NewReader(text))
	lines.DisallowUnknownFields()
	if err := lines.Decode(&p.Setup); err != nil {
		return p, fmt.Errorf("read the setup: %w", err)
	}
	p.Steps = []Step{}
	for lines.More() {
		var step Step
		if err := lines.Decode(&step); err != nil {
			return p, fmt.Errorf("read step %d: %w", len(p.Steps)+1, err)
		}
		if _, known := kindOf(step.Kind); !known {
			return p, fmt.Errorf("step %d has the unknown kind %q", len(p.Steps)+1, step.Kind)
		}
		p.Steps = append(p.Steps, step)
	}
	return p, nil
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func someOf[T any](rng *rand.Rand, choices []T, n int) (some []T) {
	for _, i := range rng.Perm(len(choices))[:min(n, len(choices))] {
		some = append(some, choices[i])
	}
	return some
}
