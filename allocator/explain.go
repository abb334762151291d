package allocator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Reason says why one peer holds the pin or does not.
type Reason struct {
	Peer   peer.ID
	Tags   map[string]string
	Chosen bool
	Score  int // of this pin; 100 for the highest, 0 if it can be given nothing
	Text   string
}

// Explain says why Place decides as it does: for each candidate, in their order,
// then for peers of the request that are none. Errors: those of Place, with the
// reasons as far as there are any.
func (p *Peers) Explain(r Request) ([]Reason, error) {
	s, err := p.settle(r)
	var out []Reason
	if s == nil {
		for i := range p.all {
			if err == nil {
				out = append(out, Reason{Peer: p.all[i].ID, Tags: p.all[i].Tags, Chosen: true, Text: "chosen: every peer holds it"})
			}
		}
		return out, err
	}
	top := 0.0
	for i, weight := range s.weights {
		if weight > 0 {
			top = max(top, s.score(i))
		}
	}
	for i := range s.all {
		reason := Reason{Peer: s.all[i].ID, Tags: s.all[i].Tags, Chosen: s.has(i), Text: s.text(i)}
		if s.weights[i] > 0 {
			reason.Score = max(1, int(100*s.score(i)/top))
		}
		out = append(out, reason)
	}
	for _, id := range s.Have {
		switch _, known := s.at[id]; {
		case known:
		case s.Copied:
			out = append(out, Reason{Peer: id, Text: "dropped: it is not a peer of this cluster"})
		default:
			out = append(out, Reason{Peer: id, Chosen: true, Text: "kept: it is not a peer of this cluster any more, but may have the last copy"})
		}
	}
	for _, id := range s.Prefer {
		if _, known := s.at[id]; !known && !slices.Contains(s.Have, id) {
			out = append(out, Reason{Peer: id, Text: "not chosen: the request prefers it, but it is not a peer of this cluster"})
		}
	}
	return out, err
}

// text is what became of a peer, in words.
func (s *placement) text(i int) string {
	for _, c := range slices.Concat(s.chosen, s.dropped) {
		if c.peer == i {
			return s.verdict(c)
		}
	}
	switch c := &s.all[i]; {
	case !c.Usable && c.Why != "":
		return "not usable: " + c.Why
	case !c.Usable:
		return "not usable: it is not up, its IPFS node is broken, or it is excluded"
	case c.Free == 0:
		return "not usable: it has no free space"
	case s.Levels && c.NoLevels:
		return "not usable: its IPFS node runs elsewhere and cannot keep some levels of a DAG"
	case !c.HasRoom(&s.Request):
		return fmt.Sprintf("not usable: it has %s free%s, and the pin has %s", humanize.IBytes(c.Free), c.litter(), s.Size())
	case !c.takes(&s.Request):
		return fmt.Sprintf("not usable: it fetches pins of %s at most (pins.max_size), and this one is larger", humanize.IBytes(c.Most))
	}
	if s.misfit(i) {
		return "not chosen: the pin requires or avoids other tags"
	}
	if s.all[i].Resting {
		return "not chosen: it is in maintenance, and others are enough for the minimum"
	}
	text := fmt.Sprintf("not chosen: %d %s enough, and others come before it", s.Max, english.PluralWord(s.Max, "replica is", "replicas are"))
	if shared := s.sharedWith(i); shared != "" {
		text += "; it shares " + shared + " with another holder"
	}
	return text
}

// sharedWith names the smallest domain that a peer has in common with a holder.
func (s *placement) sharedWith(i int) string {
	level := 0
	for _, c := range s.chosen {
		x, y := s.domains.at(i), s.domains.at(c.peer)
		for n := range x {
			if x[n] == y[n] {
				level = max(level, n+1)
			}
		}
	}
	for ; level > 0; level-- { // a tag that it lacks says nothing
		if tag := s.domains.tags[level-1]; s.all[i].Tags[tag] != "" {
			return tag + " " + s.all[i].Tags[tag]
		}
	}
	return ""
}

func (s *placement) verdict(c choice) string {
	switch c.why {
	case keptLive:
		if holder := &s.all[c.peer]; !holder.Usable && holder.Why != "" {
			return "kept: it was chosen before, and stays a holder for now although " + holder.Why
		}
		return "kept: it was chosen before, and is up"
	case keptAbsent:
		return "kept: it is not live, but nobody can take its place"
	case keptLast:
		return "kept: it is not live, but may have the last copy"
	case keptLeaving:
		return "kept: it is leaving, and holds its replica until others have it"
	case keptDoubted:
		return "kept: it says that it has the pin, and could not show it; others are chosen as if it had none"
	case keptMisplaced:
		return "kept: the pin shall be elsewhere, and stays here until others have it"
	case keptMisfit:
		return "kept: the pin requires or avoids other tags, but too few peers comply"
	case chosenMisfit:
		return "chosen: the pin requires or avoids other tags, but too few peers comply"
	case chosenPreferred:
		return "chosen: the request prefers it"
	case droppedSpare:
		return fmt.Sprintf("dropped: there are more than %d live replicas, and others come before it", s.Max)
	case droppedAbsent:
		return "dropped: it is not live, and others took its place"
	}
	for i, weight := range s.weights {
		if weight > 0 && !s.has(i) && s.before(i, c.peer) {
			return "chosen: the highest score of those that share least with the other holders"
		}
	}
	return "chosen: the highest score by content and free space"
}

// maxNamed bounds the peers that an error names.
const maxNamed = 8

func (s *placement) notEnough() error {
	var able, refused []string
	for i := range s.all {
		if id := s.all[i].ID; s.has(i) {
			able = append(able, id.String())
		} else {
			refused = append(refused, fmt.Sprintf("%s is %s", id, s.text(i)))
		}
	}
	for _, id := range s.Have {
		if _, known := s.at[id]; !known {
			refused = append(refused, fmt.Sprintf("%s is not a peer of this cluster any more", id))
		}
	}
	what := "pin " + s.Cid.String()
	if s.Near != "" {
		what = "what is added" // its CID comes later, and this one is nobody's
	}
	text := fmt.Sprintf("%s needs at least %d peers, but %d can hold it", what, s.Min, len(able))
	if len(able) > 0 {
		text += ": " + named(able, ", ")
	}
	if len(refused) > 0 {
		text += "; " + named(refused, "; ")
	}
	if free, lacks := s.emptiest(); lacks {
		text += fmt.Sprintf("; it has %s; the emptiest of the others has %s free", s.Size(), humanize.IBytes(free))
	}
	return api.Errorf(api.CodeNotEnoughPeers, "%s. Lower the replication factors, or add or repair peers ('cluster-ctl peers ls' shows them)", text)
}

func named(texts []string, separator string) string {
	if more := len(texts) - maxNamed; more > 0 {
		texts = append(slices.Clone(texts[:maxNamed]), fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, separator)
}
