package allocator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// Reason explains why one peer was or was not chosen.
type Reason struct {
	Peer   peer.ID
	Tags   map[string]string
	Chosen bool
	Score  int // relative to the best peer's 100; 0 if the peer is not eligible
	Text   string
}

// Explain returns the reasons for Place's decision: one per candidate, in order, then one per
// unknown peer named in the request. On error it returns Place's error along with the reasons it has.
func (p *Peers) Explain(r Request) ([]Reason, error) {
	s, err := p.place(r)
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
		reason := Reason{Peer: s.all[i].ID, Tags: s.all[i].Tags, Chosen: s.has(i), Text: s.reasonText(i)}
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
			out = append(out, Reason{Peer: id, Chosen: true,
				Text: "kept: it is no longer a peer of this cluster, but may have the last copy"})
		}
	}
	for _, id := range s.Prefer {
		if _, known := s.at[id]; !known && !slices.Contains(s.Have, id) {
			out = append(out, Reason{Peer: id, Text: "not chosen: the request prefers it, but it is not a peer of this cluster"})
		}
	}
	return out, err
}

// reasonText explains the outcome for peer i.
func (s *placement) reasonText(i int) string {
	for _, c := range slices.Concat(s.chosen, s.dropped) {
		if c.peer == i {
			return s.verdictText(c)
		}
	}
	switch c := &s.all[i]; {
	case s.HasSibling(c.ID):
		return "not usable: it holds another shard of the stripe"
	case !c.Usable && c.Why != "":
		return "not usable: " + c.Why
	case !c.Usable:
		return "not usable: it is not up, its IPFS node is broken, or it is excluded"
	case c.Free == 0:
		return "not usable: it has no free space"
	case s.Levels && c.NoLevels:
		return "not usable: its external IPFS node does not support depth-limited pins"
	case !c.HasRoom(&s.Request):
		return fmt.Sprintf("not usable: it has %s free%s, and the pin's size is %s", humanize.IBytes(c.Free), c.spaceDetails(), s.Size())
	case !c.accepts(&s.Request):
		return fmt.Sprintf("not usable: the pin exceeds its size limit of %s (pins.max_size)", humanize.IBytes(c.Most))
	}
	if s.violates(i) {
		return "not chosen: its tags do not meet the pin's require or avoid constraints"
	}
	if s.all[i].Resting {
		return "not chosen: " + cmp.Or(s.all[i].Why, "it is in maintenance") + ", and other peers meet the minimum"
	}
	text := fmt.Sprintf("not chosen: %d %s enough, and other peers rank higher",
		s.Max, english.PluralWord(s.Max, "replica is", "replicas are"))
	if shared := s.sharedWith(i); shared != "" {
		text += "; it shares " + shared + " with another holder"
	}
	return text
}

// sharedWith returns "TAG VALUE" for the smallest failure domain that peer i shares with a holder, or "".
func (s *placement) sharedWith(i int) string {
	level := 0
	for _, c := range s.chosen {
		x, y := s.domains.At(i), s.domains.At(c.peer)
		for n := range x {
			if x[n] == y[n] {
				level = max(level, n+1)
			}
		}
	}
	for ; level > 0; level-- { // skip tags that the peer lacks
		if tag := s.domains.Tags[level-1]; s.all[i].Tags[tag] != "" {
			return tag + " " + s.all[i].Tags[tag]
		}
	}
	return ""
}

func (s *placement) verdictText(c choice) string {
	switch c.why {
	case keptLive:
		if holder := &s.all[c.peer]; !holder.Usable && holder.Why != "" {
			return "kept: it was chosen before, and stays a holder for now although " + holder.Why
		}
		if s.isNamed(c.peer) {
			return "kept: the pin names it, and it is up"
		}
		return "kept: it was chosen before, and is up"
	case keptAbsent:
		return "kept: it is not live, but no peer can replace it"
	case keptLast:
		return "kept: it is not live, but may have the last copy"
	case keptLeaving:
		return "kept: it is leaving, and keeps its replica until other peers have a copy"
	case keptDoubted:
		return "kept: it failed storage proofs, so other peers are chosen as if it had no copy"
	case keptMisplaced:
		return "kept: the pin is moving off it, and it stays a holder until other peers have a copy"
	case keptViolating:
		return "kept: its tags do not meet the pin's constraints, but too few peers do"
	case chosenPreferred:
		return "chosen: the request prefers it"
	case droppedExcess:
		return fmt.Sprintf("dropped: there are more than %d live replicas, and other peers rank higher", s.Max)
	case droppedAbsent:
		return "dropped: it is not live, and other peers replaced it"
	}
	for i, weight := range s.weights {
		if weight > 0 && !s.has(i) && s.outscores(i, c.peer) {
			return "chosen: the highest score among the peers that share the fewest failure domains with other holders"
		}
	}
	return "chosen: the highest score by content and free space"
}

// maxPeersInError limits the peers listed in an error.
const maxPeersInError = 8

func (s *placement) notEnoughPeersError() error {
	if len(s.Siblings) > 0 {
		return s.noSparePeerError()
	}
	var able, refused []string
	for i := range s.all {
		if id := s.all[i].ID; s.has(i) {
			able = append(able, id.String())
		} else {
			refused = append(refused, fmt.Sprintf("%s is %s", id, s.reasonText(i)))
		}
	}
	for _, id := range s.Have {
		if _, known := s.at[id]; !known {
			refused = append(refused, fmt.Sprintf("%s is no longer a peer of this cluster", id))
		}
	}
	what := "pin " + s.Cid.String()
	if s.Near != "" {
		what = "the added content" // s.Cid is only a placeholder
	} else if s.Probe {
		what = "each pin"
	}
	text := fmt.Sprintf("%s needs at least %d peers, but %d can hold it", what, s.Min, len(able))
	if len(able) > 0 {
		text += ": " + joinLimited(able, ", ")
	}
	if len(refused) > 0 {
		text += "; " + joinLimited(refused, "; ")
	}
	if free, lacks := s.emptiest(); lacks {
		text += fmt.Sprintf("; its size is %s; the emptiest other peer has %s free", s.Size(), humanize.IBytes(free))
	}
	remedy := "Lower the replication factors, or add or repair peers"
	if slices.Contains(s.violations, true) {
		remedy = "Change require and avoid, lower the replication factors, or add, tag or repair peers"
	}
	return api.Errorf(api.CodeNotEnoughPeers, "%w. %s ('cluster-ctl peers ls' lists them)", alerts.Cause{Detail: text}, remedy)
}

func joinLimited(texts []string, separator string) string {
	if more := len(texts) - maxPeersInError; more > 0 {
		texts = append(slices.Clone(texts[:maxPeersInError]), fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, separator)
}
