package spread

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Tags names the peer tags that define failure domains, largest first.
type Tags []string

// WithZone returns the tags by which the distance between peers is judged. The tag zone always counts: if it is
// missing, it comes before rack and host.
func (t Tags) WithZone() Tags {
	if slices.Contains(t, "zone") {
		return slices.Clone(t)
	}
	at := slices.IndexFunc(t, func(tag string) bool { return tag == "rack" || tag == "host" })
	if at < 0 {
		at = len(t)
	}
	return slices.Insert(slices.Clone(t), at, "zone")
}

// Location returns a peer's values from the largest tag down to its zone, or nil if it has none of them.
func (t Tags) Location(tags map[string]string) (values []string) {
	levels := t.WithZone()
	for _, tag := range levels[:slices.Index(levels, "zone")+1] {
		values = append(values, tags[tag])
	}
	if !slices.ContainsFunc(values, func(value string) bool { return value != "" }) {
		return nil
	}
	return values
}

// Domains assigns peers, which it knows by their index, to nested failure domains.
type Domains struct {
	Tags  Tags // one per level
	peers int
	of    []int32  // len(Tags) domain IDs per peer; equal IDs imply equal outer domains
	value []string // of each domain's tag
}

// New groups peers by their tags. Peers without a tag form one domain, since they may share a rack.
func New(tags Tags, peers int, tagsOf func(peer int) map[string]string) *Domains {
	tags = tags[:min(len(tags), api.MaxSpreadBy)]
	type domain struct {
		within int32
		value  string
	}
	numbers := map[domain]int32{}
	out := &Domains{Tags: tags, peers: peers, of: make([]int32, 0, len(tags)*peers)}
	for i := range peers {
		within := int32(-1)
		for _, tag := range tags {
			d := domain{within, tagsOf(i)[tag]}
			number, known := numbers[d]
			if !known {
				number = int32(len(numbers))
				numbers[d], out.value = number, append(out.value, d.value)
			}
			out.of = append(out.of, number)
			within = number
		}
	}
	return out
}

// At returns the domain IDs of a peer, one per level.
func (d *Domains) At(peer int) []int32 { return d.of[peer*len(d.Tags) : (peer+1)*len(d.Tags)] }

// levelBits is the number of bits that count the shared domains of one level.
const levelBits = 15

// Overlap scores the domains that two peers share; 0 means none. In a sum of overlaps, a larger domain outweighs
// all smaller ones. Repeatedly adding the peer that overlaps least with a set gives the most even spread.
func (d *Domains) Overlap(a, b int) (penalty uint64) {
	x, y := d.At(a), d.At(b)
	for level := range x {
		if x[level] != y[level] {
			break
		}
		penalty += 1 << (levelBits * (api.MaxSpreadBy - 1 - level))
	}
	return penalty
}

func (d *Domains) overlapWith(peer int, set []int) (penalty uint64) {
	for _, other := range set {
		penalty += d.Overlap(peer, other)
	}
	return penalty
}

// TotalOverlap sums the overlaps of all pairs in a set. Of two sets of one size, the lower is spread better.
func (d *Domains) TotalOverlap(set []int) (penalty uint64) {
	for n, peer := range set {
		penalty += d.overlapWith(peer, set[:n])
	}
	return penalty
}

// Zone is a failure domain whose loss is worth reporting.
type Zone struct {
	Name string // as in api.ZoneLoss
	Has  []bool // by peer
}

// Outside counts the peers of a set that are not in the zone.
func (z Zone) Outside(set []int) (n int) {
	for _, peer := range set {
		if !z.Has[peer] {
			n++
		}
	}
	return n
}

// Zones returns the domains of the largest tag in which peers differ, and those of the tag "zone" if it divides
// them further. It returns none if all peers have the same tags.
func (d *Domains) Zones() (zones []Zone) {
	outer, domains := -1, 1
	for level, tag := range d.Tags {
		if found := d.zonesAt(level, outer); len(found) > domains && (outer < 0 || tag == "zone") {
			zones, outer, domains = append(zones, found...), level, len(found)
		}
	}
	return zones
}

// zonesAt returns the domains of a level. Their names begin with their domain at the level outer, unless that is -1.
func (d *Domains) zonesAt(level, outer int) (zones []Zone) {
	var ids []int32
	for peer := range d.peers {
		of := d.At(peer)
		at := slices.Index(ids, of[level])
		if at < 0 {
			name := d.Tags[level] + "=" + d.value[of[level]]
			for above := level - 1; outer >= 0 && above >= outer; above-- {
				name = d.Tags[above] + "=" + d.value[of[above]] + "," + name
			}
			at, ids, zones = len(ids), append(ids, of[level]), append(zones, Zone{Name: name, Has: make([]bool, d.peers)})
		}
		zones[at].Has[peer] = true
	}
	return zones
}
