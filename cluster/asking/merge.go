package asking

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

// merge is a k-way merge, by CID, of the peers' status streams and the pinset.
type merge struct {
	c       *Statuses
	query   api.StatusQuery
	members []peer.ID
	sources []*source
	pins    *cursor[api.Pin] // nil if the filter can be answered from the peers' statuses without the pinset
	sharded *cursor[api.Cid] // without pins: the sharded ones, which can match although no holder's own status does
	survey  shardSurvey
}

// cursor iterates over a sequence with one item of lookahead.
type cursor[T any] struct {
	pull func() (T, error, bool)
	stop func()
	item T
	err  error
	ok   bool
}

func newCursor[T any](items iter.Seq2[T, error]) *cursor[T] {
	c := &cursor[T]{}
	c.pull, c.stop = iter.Pull2(items)
	c.advance()
	return c
}

func (c *cursor[T]) advance() {
	c.item, c.err, c.ok = c.pull()
}

// source is one peer's status stream. If the peer is unreachable or fails midway, its remaining
// pins are read from the pinset and reported as cluster_error.
type source struct {
	*cursor[api.PinInfo]
	member   peer.ID
	key      string           // member.String(), cached
	base     api.PinInfoShort // the peer's name and addresses from the monitor
	identity peerIdentity     // the identity that the peer last sent
	failed   string
}

func (c *Statuses) newMerge(ctx context.Context, q api.StatusQuery) *merge {
	m := &merge{c: c, query: q, members: c.peers.Members(), survey: shardSurvey{c: c, skip: q.Holdings}}
	if q.Local {
		m.members = []peer.ID{c.cfg.Self}
	}
	perPeer := q
	perPeer.Limit, perPeer.SignedOnce, perPeer.Pins.Namespace = 0, true, ""
	if q.Filter&api.StatusRemote != 0 {
		// A missing status is read as "remote", so the peers must send their statuses unfiltered.
		perPeer.Filter = api.StatusUndefined
	}
	// Open the streams in parallel, so that timeouts overlap.
	var wg sync.WaitGroup
	for _, member := range m.members {
		s := &source{member: member, key: member.String(), base: c.localView(member, api.StatusUndefined, time.Time{}, "")}
		m.sources = append(m.sources, s)
		wg.Go(func() {
			if member == c.cfg.Self {
				s.cursor = newCursor(c.local.LocalStatusAll(ctx, perPeer))
			} else if err := c.peers.Reachable(member); err != nil {
				m.fallBack(s, err.Error(), q.After)
			} else {
				begun := time.Now()
				s.cursor = newCursor(c.remote.StatusAll(ctx, member, perPeer))
				c.peers.Unanswered(ctx, member, begun, s.err)
			}
			m.replaceIfFailed(s, q.After)
		})
	}
	wg.Wait()
	if q.Filter == api.StatusUndefined || q.Filter&api.StatusRemote != 0 {
		m.pins = newCursor(c.state.Pins(api.PinFilter{After: q.After}))
	} else if c.state.ShardCount() > 0 {
		m.sharded = newCursor(c.shardedAfter(q.After))
	}
	return m
}

// status returns the source's current item.
func (s *source) status() api.PinInfo {
	info := s.item
	s.identity.restore(&info.PinInfoShort)
	return info
}

// replaceIfFailed makes a peer's stream that has failed continue from the pinset, with
// cluster_error as the status of the peer's pins.
func (m *merge) replaceIfFailed(s *source, after api.Cid) {
	if s.ok && s.err != nil && s.failed == "" {
		reason := s.err.Error()
		s.stop()
		m.fallBack(s, reason, after)
	}
}

// fallBack makes s yield the peer's allocations from the pinset, as cluster_error.
func (m *merge) fallBack(s *source, reason string, after api.Cid) {
	s.failed = reason
	pins := m.c.state.Pins(api.PinFilter{Peer: s.member, After: after})
	if m.pins == nil && !api.StatusClusterError.Match(m.query.Filter) {
		pins = func(func(api.Pin, error) bool) {}
	}
	s.cursor = newCursor(func(yield func(api.PinInfo, error) bool) {
		for pin, err := range pins {
			info := api.PinInfo{Cid: pin.Cid, Name: pin.Name, Peer: s.member}
			info.PinInfoShort = s.base
			info.Status, info.Timestamp, info.Error = api.StatusClusterError, time.Now(), serverpath.Hide(reason)
			if !yield(info, err) {
				return
			}
		}
	})
}

func (m *merge) stop() {
	for _, s := range m.sources {
		s.stop()
	}
	if m.pins != nil {
		m.pins.stop()
	}
	if m.sharded != nil {
		m.sharded.stop()
	}
}

// next returns the status of the next CID. Its PeerMap may be empty, and it has no CID if the query hides the pin.
func (m *merge) next(ctx context.Context) (api.GlobalPinInfo, bool, error) {
	smallest, ok, err := m.minCid()
	if err != nil || !ok {
		return api.GlobalPinInfo{}, false, err
	}
	var pin api.Pin
	inPinset := m.pins != nil && m.pins.ok && m.pins.item.Cid.Equals(smallest.Cid)
	exists := inPinset
	if inPinset {
		pin = m.pins.item
		m.pins.advance()
	} else {
		pin, exists = m.c.pinOf(smallest)
	}
	global := pin.GlobalInfo()
	for _, s := range m.sources {
		if s.ok && s.item.Cid.Equals(smallest.Cid) {
			info := s.status()
			if exists {
				info.PinInfoShort = m.c.adjustForLag(s.member, pin, info)
			}
			global.PeerMap[s.key] = info.PinInfoShort
			begun := time.Now()
			s.advance()
			m.c.peers.Unanswered(ctx, s.member, begun, s.err)
			m.replaceIfFailed(s, smallest)
		}
	}
	if inPinset {
		m.fill(global, pin)
	}
	if m.sharded != nil && m.sharded.ok && m.sharded.item == smallest {
		m.sharded.advance()
	}
	switch {
	case pin.IsShard() && m.query.Pins.Namespace != "":
		return api.GlobalPinInfo{}, true, nil
	case pin.Sharding != nil:
		global = m.withShards(ctx, pin, global)
	}
	keepMatching(global, m.query)
	return global, true, nil
}

// withShards completes the status of a sharded pin.
func (m *merge) withShards(ctx context.Context, pin api.Pin, global api.GlobalPinInfo) api.GlobalPinInfo {
	switch {
	case isScoped(m.query.Pins.Namespace) && pin.Namespace != "": // it will not be listed
		return global
	case m.pins == nil: // the peers have filtered their reports
		return m.c.StatusOf(ctx, []api.Pin{pin}, api.StatusQuery{Local: m.query.Local, Holdings: m.query.Holdings})[0]
	case m.query.Local:
		return m.survey.withLocalShards(ctx, pin, global)
	}
	peers.Mark(global, m.c.peers.Doubts())
	return m.survey.withShards(ctx, pin, global)
}

// fill adds the peers that sent no status for pin: non-holders, and holders that have not seen it yet.
func (m *merge) fill(global api.GlobalPinInfo, pin api.Pin) {
	for _, s := range m.sources {
		if _, reported := global.PeerMap[s.key]; reported {
			continue
		}
		status := api.StatusRemote
		if pin.AllocatedTo(s.member) {
			status = api.StatusPinQueued
		}
		if m.query.Shows(status) {
			short := s.base
			short.Status, short.Timestamp = status, pin.LastRequested()
			global.PeerMap[s.key] = short
		}
	}
}

// minCid returns the smallest current CID of all sources.
func (m *merge) minCid() (api.Cid, bool, error) {
	var smallest api.Cid
	found := false
	consider := func(c api.Cid) {
		if !found || c.KeyString() < smallest.KeyString() {
			smallest, found = c, true
		}
	}
	for _, s := range m.sources {
		if s.ok && s.err != nil {
			return smallest, false, s.err // a local pinset error; failed peers were already replaced
		}
		if s.ok {
			consider(s.item.Cid)
		}
	}
	if m.pins != nil && m.pins.ok {
		if m.pins.err != nil {
			return smallest, false, m.pins.err
		}
		consider(m.pins.item.Cid)
	}
	if m.sharded != nil && m.sharded.ok {
		if m.sharded.err != nil {
			return smallest, false, m.sharded.err
		}
		consider(m.sharded.item)
	}
	return smallest, found, nil
}
