package swarm

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
)

const (
	// idleCheckRounds is the most rounds between pings to a silent neighbour. Pinging all contacts
	// would make a voter's work grow with the cluster.
	idleCheckRounds = 5
	// steadyRounds with data in a row show that a neighbour sends all the time. A single ping can span two.
	steadyRounds = 3
	// cutAfter is how long a member must be unreachable and up before an alert is raised.
	cutAfter = 6 * time.Second
	// reportedAfter is how far into that time the member must have reported to the leader, because a
	// follower sees a stopped peer as up for up to 10 s. A follower can date a report up to 3 s too late.
	reportedAfter = 3 * time.Second
	// maxLinkAlerts limits the alerts of one peer, which all its reports carry.
	maxLinkAlerts = 8
)

// checkLinks sends one round's pings in goroutines of pings, and updates the list of cut links.
func (b *AddressBook) checkLinks(ctx context.Context, links []memberLink, pings *sync.WaitGroup) {
	ids := make([]peer.ID, len(links))
	for i, l := range links {
		ids[i] = l.member.ID
	}
	b.measureLoss(ctx, ids, pings)
	neighbours := ring.Neighbours(b.self, ids)
	var cut []api.Condition
	for _, l := range links {
		id := l.member.ID
		due := neighbours[id] && b.connected(id) && l.link.pingDue(b.signs.heardAgain(id))
		if due || b.Unresponsive(id) && !b.down(id) {
			pings.Go(func() { _ = b.check(ctx, id) }) // Unresponsive has the result
		}
		if b.transfers(id) { // show that this peer is alive, although the member's pings are stuck behind its blocks
			pings.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, addressInterval/2) // the reset is a second sign
				defer cancel()
				_ = b.ping(ctx, id) // no answer is needed
			})
		}
		if b.Reaches(id) {
			l.link.cutAt = time.Time{}
		} else if l.link.confirmCut(b.view(id)) && len(cut) < maxLinkAlerts {
			cut = append(cut, alerts.Raise(api.Condition{Name: api.AlertLink, Subject: id.String(),
				Detail: "this peer cannot reach " + cmp.Or(l.member.Name, id.String()) + ", which is up, so it cannot write or read there"})...)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cut = cut
}

// pingDue reports whether to ping a neighbour in this round. Whatever it has sent since the round before, such as its
// own ping, counts as an answer. One that was sending all the time, as Raft does, is pinged as soon as it stops.
func (l *link) pingDue(heard bool) bool {
	l.pingIn--
	if l.heardFor++; !heard {
		l.heardFor = 0
	}
	due := !heard && l.pingIn <= 0
	switch {
	case due:
		l.pingIn = idleCheckRounds
	case l.heardFor >= steadyRounds:
		l.pingIn = 1
	case heard:
		l.pingIn = idleCheckRounds - 1
	}
	return due
}

// confirmCut times an unreachable member, and reports whether one process of it has kept reporting to the
// current leader meanwhile.
func (l *link) confirmCut(view api.PeerView) bool {
	if view.State != api.PeerUp || view.Report.Wall.IsZero() || view.Report.Stopping {
		l.cutAt = time.Time{}
		return false
	}
	if l.cutAt.IsZero() || l.process != view.Report.Process {
		l.cutAt, l.process = time.Now(), view.Report.Process
	}
	lasted := time.Since(l.cutAt)
	return lasted >= cutAfter && lasted-view.Silent >= reportedAfter
}

// Conditions returns an alert for each unreachable member that keeps reporting to the leader.
func (b *AddressBook) Conditions() []api.Condition {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.cut)
}
