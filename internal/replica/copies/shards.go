package copies

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/dustin/go-humanize/english"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxWorst is the number of shards that a status names.
const maxWorst = 5

// Shards summarizes the shards of a pin, in memory that does not depend on their number.
type Shards struct {
	Minimum int // the pin's minimum replication factor; intact stripes that meet it leave nothing to wait for

	status   api.ShardStatus
	whole    Reports            // of the holders that keep whole copies
	fewest   int                // fewest peers whose failure makes a block unreadable in both forms
	weakest  Summary            // the shard with the fewest complete copies
	stripe   Stripe             // in a coded layout, the stripe with the fewest complete shards
	peers    map[peer.ID]uint64 // the shards of each
	checking map[peer.ID]bool   // the peers that are hashing a shard
}

// NewShards returns an empty summary. info has the reports of the pin's own holders, and must not be modified afterwards.
func NewShards(sharding api.Sharding, info api.GlobalPinInfo) *Shards {
	s := &Shards{status: api.ShardStatus{Sharding: sharding}, fewest: math.MaxInt, peers: map[peer.ID]uint64{}, checking: map[peer.ID]bool{}}
	if sharding.State == api.ShardsSplitting || sharding.State == api.ShardsJoining {
		s.whole = In(info)
	}
	return s
}

// Add counts one shard of a layout without parity.
func (s *Shards) Add(shard Summary) {
	s.fewest = min(s.fewest, s.whole.Complete+s.addHolders(shard))
	if s.status.Found++; s.status.Found == 1 || isWeaker(shard, s.weakest) {
		s.weakest = shard
	}
	if shard.Complete < max(1, shard.Pin.ReplicationFactorMin) {
		s.addLacking(shard, shard.HasCopy())
	}
}

// addHolders counts the holders of a shard. It returns how many have the shard but no whole copy.
func (s *Shards) addHolders(shard Summary) (sources int) {
	for _, id := range shard.Pin.Allocations {
		if s.peers[id]++; shard.Holder(id).Complete() && !s.whole.Holder(id).Complete() {
			sources++
		}
		if shard.Checking > 0 && shard.Holder(id).Checking {
			s.checking[id] = true
		}
	}
	return sources
}

// addLacking counts a shard that has too few copies.
func (s *Shards) addLacking(shard Summary, readable bool) {
	status := &s.status
	if readable {
		if status.Degraded++; status.Unavailable > 0 {
			return
		}
	} else if status.Unavailable++; status.Unavailable == 1 {
		status.Worst = nil
	}
	if len(status.Worst) < maxWorst {
		status.Worst = append(status.Worst, shard.Pin.Cid)
	}
}

func isWeaker(a, b Summary) bool {
	return cmp.Or(a.Complete-b.Complete, compareOutlooks(outlook(a), outlook(b))) < 0
}

func compareOutlooks(a, b api.TrackerStatus) int {
	worstFirst := []api.TrackerStatus{api.StatusPinError, api.StatusClusterError, api.StatusPinQueued, api.StatusPinning}
	return slices.Index(worstFirst, a) - slices.Index(worstFirst, b)
}

// outlook returns the status of the next copy that a shard lacks.
func outlook(shard Summary) api.TrackerStatus {
	working, silent := shard.Fetching+shard.Waiting+shard.Releasing > 0, shard.Possible() > shard.Complete || shard.Total() == 0
	switch {
	case silent && !(working && shard.HasCopy()):
		return api.StatusClusterError
	case working:
		return api.StatusPinning
	case shard.Failed > 0:
		return api.StatusPinError
	}
	return api.StatusPinQueued // no peer has been chosen for it
}

// Missing returns the number of shards of the layout that were not counted.
func (s *Shards) Missing() uint64 { return s.status.Shards - min(s.status.Shards, s.status.Found) }

// Apply returns info, the reports of the pin's own holders, with the state of the shards. A pin that is only in
// shards has no more complete copies than its weakest shard or stripe, and keeps those while it gets whole copies.
// info is not modified.
func (s *Shards) Apply(info api.GlobalPinInfo) api.GlobalPinInfo {
	own, status := In(info), s.status
	status.Peers, status.Unavailable = len(s.peers), status.Unavailable+s.Missing()
	switch {
	case s.Missing() > 0, status.Shards == 0 && !status.Complete():
		status.Survives = s.whole.Complete - 1
	case status.Found == 0: // the content is inlined in its CID
		status.Survives = own.Complete - 1
	case status.Erasure != "" && status.State == api.ShardsStored: // decoding needs the index of a holder of the root
		status.Survives = min(s.fewest, max(1, own.Complete+own.Fetching+own.Waiting)) - 1
	default:
		status.Survives = s.fewest - 1
	}
	info.Sharding, info.PeerMap = &status, maps.Clone(info.PeerMap)
	allowed, lack := s.limit()
	if everywhere := len(info.Allocations) == 0; everywhere && allowed >= max(1, s.Minimum) && (status.Stripes > 0 || s.weakest.MinimumReached()) {
		allowed = math.MaxInt // only its root is asked to be on every peer
	}
	if status.Erasure != "" && allowed == status.Erasure.Copies() && allowed >= s.Minimum {
		allowed = math.MaxInt
	}
	lost := allowed == 0 && lack.Status == api.StatusPinError
	stored, complete := status.State == api.ShardsStored, 0
	inShards := status.Survives + 1 - own.Complete // the copies that no whole one stands for yet
	for _, holder := range own.Holders() {
		if holder.Complete() {
			complete++
		}
		switch state := holder.State(); {
		case state == Unreachable, state == Releasing, stored && holder.Reason == api.ReasonTooLarge:
		case status.State == api.ShardsBuilding && holder.Finished():
			info.PeerMap[holder.Peer] = restate(holder, api.PinInfoShort{Status: api.StatusPinning})
		case stored && (allowed == 0 || state == Complete && complete > allowed):
			info.PeerMap[holder.Peer] = restate(holder, lack)
		case status.State == api.ShardsJoining && (state == Fetching || state == Waiting) && inShards > 0:
			holder.Blocks, holder.Bytes, inShards = status.Blocks, status.Bytes, inShards-1
			info.PeerMap[holder.Peer] = restate(holder, api.PinInfoShort{Status: api.StatusPinned})
		case status.Complete() && state == Failed && own.Possible() == 0 && !lost: // clients delete a failed pin
			info.PeerMap[holder.Peer] = restate(holder,
				api.PinInfoShort{Status: api.StatusPinQueued, Error: holder.Error + "; the shards keep the content"})
		}
	}
	s.countPerPeer(info)
	return info
}

// countPerPeer records in the reports of info how many shards each peer has, and whether it is hashing them.
func (s *Shards) countPerPeer(info api.GlobalPinInfo) {
	for id, count := range s.peers {
		name := id.String()
		if report, listed := info.PeerMap[name]; listed {
			report.Shards, report.Checking = count, report.Checking || s.checking[id]
			info.PeerMap[name] = report
		}
	}
}

// limit returns how many complete copies the shards amount to, and the report for any further one.
func (s *Shards) limit() (allowed int, lack api.PinInfoShort) {
	switch {
	case s.Missing() > 0:
		return 0, api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonIncomplete, Error: fmt.Sprintf(
			"the pinset lacks %d of its %d shards; add the content again with %s, or restore it from a backup",
			s.Missing(), s.status.Shards, flagFor(s.status.Erasure))}
	case s.status.Found == 0:
		return math.MaxInt, lack
	case s.status.Stripes > 0:
		return s.stripeLimit()
	}
	shard := s.weakest
	lack.Status = outlook(shard)
	lack.Error = fmt.Sprintf("shard %s has only %s", shard.Pin.Cid, english.Plural(shard.Complete, "complete copy", "complete copies"))
	if !shard.HasCopy() {
		lack.Error = fmt.Sprintf("shard %s is unavailable", shard.Pin.Cid)
	}
	for _, problem := range holderProblems(shard, &lack) {
		lack.Error += "; " + problem
	}
	return shard.Complete, lack
}

// holderProblems says why holders of a shard have no complete copy. It records their progress in lack.
func holderProblems(shard Summary, lack *api.PinInfoShort) (problems []string) {
	for _, id := range shard.Pin.Allocations {
		switch holder := shard.Holder(id); holder.State() {
		case Complete:
		case Absent:
			problems = append(problems, fmt.Sprintf("%s was removed from the cluster", id))
		default:
			problems = append(problems, cmp.Or(holder.PeerName, holder.Peer)+": "+cmp.Or(holder.Problem(), holder.Status.String()))
			if lack.LastBlockAt = cmp.Or(lack.LastBlockAt, holder.LastBlockAt); holder.Reason != "" {
				lack.Reason = api.ReasonIncomplete
			}
		}
	}
	return problems
}

// restate returns a holder's report with the status and the cause of another.
func restate(holder Holder, as api.PinInfoShort) api.PinInfoShort {
	report := holder.PinInfoShort
	report.Status, report.Error, report.Reason, report.LastBlockAt = as.Status, as.Error, as.Reason, as.LastBlockAt
	report.ErrorCode, report.Limit = "", 0
	report.Shallow = slices.DeleteFunc(slices.Clone(report.Shallow), func(c api.ShallowCopy) bool { return c.Mode != api.ModeDirect })
	return report
}
