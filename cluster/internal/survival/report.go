package survival

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
)

const votesMove = "Votes move automatically, except for roles that an operator has set; 'cluster-ctl peers auto' releases those."

// Zones says what the loss of each zone would do. Its texts name no pin, because every reader may see them.
func (s *Survey) Zones() (out []api.ZoneLoss) {
	m, last, minimum := s.members(), s.last.Load(), s.minimum()
	counted := last != nil && last.topology == m.topology()
	for z, zone := range m.zones {
		loss := api.ZoneLoss{Zone: zone.Name, Voters: len(m.voters) - zone.Outside(m.voters)}
		for _, has := range zone.Has {
			if has {
				loss.Peers++
			}
		}
		var remedies []string
		if !zone.QuorumWithout(m.liveVoters, len(m.voters)) {
			remedies = append(remedies, fmt.Sprintf("Only %d of %d voters would be left. %s", zone.Outside(m.liveVoters), len(m.voters), s.quorumRemedy(m)))
		} else if !m.connectedWithout(zone) {
			remedies = append(remedies, "The other voters reach one another only through this zone; open the ports of a peer in another, and set its cluster.announce.")
		}
		if left := zone.Outside(m.usable); left < max(1, minimum) {
			remedies = append(remedies, fmt.Sprintf("New pins need %d peers with free space, and %d would be left; restore or add peers in other zones.", max(1, minimum), left))
		}
		loss.WritesContinue = len(remedies) == 0
		if !counted {
			remedies = append(remedies, "The leader is counting the pins; check again.")
		} else if loss.UnreadablePins, loss.CountedAt = new(last.unreadable[z].pins), last.began; *loss.UnreadablePins > 0 {
			if *loss.UnreadablePins > last.named[z] {
				remedies = append(remedies, s.pinsRemedy(m, last))
			}
			if last.named[z] > 0 {
				remedies = append(remedies, fmt.Sprintf("Pins that stay on holders named with --allocations, all in this zone: %d. "+
					"Name a peer in another zone, or let them spread with 'cluster-ctl pin add --clear allocations'.", last.named[z]))
			}
		}
		loss.Expendable, loss.Remedy = len(remedies) == 0, strings.Join(remedies, " ")
		out = append(out, loss)
	}
	return out
}

func (s *Survey) minimum() int { return factors.Current(s.Factors, s.Defaults).ReplicationFactorMin }

func (s *Survey) quorumRemedy(m *members) string {
	switch {
	case len(m.liveVoters) == len(m.voters) && s.betterVotersExist(m):
		return votesMove
	case len(m.up) < len(m.all):
		return "Restore the peers that are down or sick."
	case s.Voters.Wanted < 3:
		return "Raise cluster.voters to 3 or more."
	}
	return "A quorum that survives the loss of any site needs three sites; add a peer at a third."
}

func (s *Survey) pinsRemedy(m *members, last *count) string {
	switch {
	case len(last.unlisted) > 0:
		return fmt.Sprintf("The copies on %s do not count until it can list its unfinished pins.", s.Peers.NameOf(last.unlisted[0]))
	case last.avoidable.pins > 0:
		return "Copies are moving to other zones; see 'cluster-ctl repair status'."
	case len(m.usable) < len(m.all):
		return "Some pins lack a copy in another zone; restore the peers that are down, sick or full, or give the pins more replicas."
	}
	return "These pins are still being copied, or have one replica, too little parity, or tags that allow no other zone; change those options."
}

// betterVotersExist reports whether the quorum could depend on fewer zones, whatever roles operators have set.
func (s *Survey) betterVotersExist(m *members) bool {
	if len(m.zones) == 0 {
		return false
	}
	best := m.domains.Voters(m.up, 0, s.Voters.Wanted)
	return len(best) >= 3 && spread.Essential(m.zones, best, len(best)) < spread.Essential(m.zones, m.liveVoters, len(m.voters))
}

// Conditions returns the alerts about avoidable dependence on a zone, and about too few peers for any write.
func (s *Survey) Conditions() (out []api.Condition) {
	if !s.leads.Load() {
		return nil
	}
	m := s.members()
	staying := len(slices.DeleteFunc(slices.Clone(m.all), func(c allocator.Candidate) bool { return c.Leaving }))
	if minimum := s.minimum(); len(m.all) > 0 && staying < minimum {
		out = alerts.Raise(api.Condition{Name: api.AlertTooFewPeers, Detail: fmt.Sprintf(
			"replication.min is %d, but the number of peers that are not being drained is %d, so adds and pins with the default replication are refused", minimum, staying)})
	}
	if len(m.liveVoters) == len(m.voters) && s.betterVotersExist(m) { // an absent voter has its own alert
		zone := m.zones[slices.IndexFunc(m.zones, func(z spread.Zone) bool { return !z.QuorumWithout(m.voters, len(m.voters)) })]
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertSpread, Subject: "voters", Remedy: votesMove, Detail: fmt.Sprintf(
			"%q has %d of the %d voters, so its loss would stop all writes", zone.Name, len(m.voters)-zone.Outside(m.voters), len(m.voters))})...)
	}
	if last := s.last.Load(); last != nil && last.avoidable.pins > 0 {
		pins := last.avoidable
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertSpread, Subject: "pins", Count: pins.pins, Cids: api.NewCidList(pins.first),
			Detail: fmt.Sprintf("pins that the loss of one zone would make unreadable, although they can be spread better: %d. First: %s", pins.pins, pins.first),
			Remedy: "Copies move automatically, except during maintenance; 'cluster-ctl repair status' shows the progress."})...)
	}
	return out
}
