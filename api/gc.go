package api

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// RepoGCKey is one block removed by GC, or an error.
type RepoGCKey struct {
	Key   Cid    `json:"key"`
	Error string `json:"error,omitempty"`
	// Size is the size of the block in bytes, or 0 if unknown. It is sent only between peers.
	Size uint64 `json:"-" codec:"size,omitempty"`
}

// RepoGC is the result of garbage collection on one peer.
type RepoGC struct {
	Peer     peer.ID     `json:"peer,omitempty"`
	PeerName string      `json:"peername"`
	Keys     []RepoGCKey `json:"keys"`
	Error    string      `json:"error,omitempty"`
	Outcome  *GCOutcome  `json:"outcome,omitempty"` // absent if the GC did not run, and for external nodes and earlier releases
}

// GCOutcome is the effect of a GC run on one peer.
type GCOutcome struct {
	Freed uint64   `json:"freed"`          // bytes by which the repository shrank during the run
	Kept  []GCKept `json:"kept,omitempty"` // the largest first
}

// GCKept counts the blocks that GC kept for one reason although no complete pin on the peer has them.
type GCKept struct {
	Reason string `json:"reason"` // "upload" or "unfinished"
	For    string `json:"for"`    // what needs them, as text
	Blocks uint64 `json:"blocks"`
	Bytes  uint64 `json:"bytes"`
}

// GlobalRepoGC is the result of garbage collection on all peers, keyed by peer ID.
type GlobalRepoGC struct {
	PeerMap map[string]RepoGC `json:"peer_map"`
}

// GCState is a peer's progress in a manually started GC run.
type GCState string

// GC states.
const (
	GCWaiting    GCState = "waiting" // earlier peers are still collecting
	GCCollecting GCState = "collecting"
	GCDone       GCState = "done"
	GCFailed     GCState = "failed" // the peer was unreachable or could not remove all garbage
)

// RepoGCStep is a progress report of a cluster-wide GC run, in which peers collect one at a time.
type RepoGCStep struct {
	Peer     peer.ID     `json:"peer,omitempty"`
	PeerName string      `json:"peername"`
	State    GCState     `json:"state"`             // waiting, collecting, done or failed
	Blocks   uint64      `json:"blocks"`            // blocks removed so far
	Bytes    uint64      `json:"bytes"`             // bytes removed so far; 0 for peers running an older version
	Keys     []RepoGCKey `json:"keys,omitempty"`    // blocks removed, or errors, since the previous step
	Error    string      `json:"error,omitempty"`   // why the peer failed
	Outcome  *GCOutcome  `json:"outcome,omitempty"` // in the peer's last step; see RepoGC
}

// MaxGCKeys is the maximum number of removed blocks listed per peer.
const MaxGCKeys = 1_000_000

// GCKeys accumulates up to MaxGCKeys removed blocks and counts the rest.
type GCKeys struct {
	keys    []RepoGCKey
	dropped int
}

// Add appends keys to the list.
func (l *GCKeys) Add(keys ...RepoGCKey) {
	n := min(MaxGCKeys-len(l.keys), len(keys))
	l.keys = append(l.keys, keys[:n]...)
	l.dropped += len(keys) - n
}

// Take returns the list, which is never nil, and resets l. If keys were dropped, a final entry says how
// many.
func (l *GCKeys) Take() []RepoGCKey {
	keys := l.keys
	if keys == nil {
		keys = []RepoGCKey{}
	}
	if l.dropped > 0 {
		keys = append(keys, RepoGCKey{Error: fmt.Sprintf("list truncated; %d more blocks were removed", l.dropped)})
	}
	*l = GCKeys{}
	return keys
}

// SumRepoGC aggregates the steps of a GC run. If steps yields an error, SumRepoGC returns it with
// the partial result.
func SumRepoGC(steps iter.Seq2[RepoGCStep, error]) (GlobalRepoGC, error) {
	sum, removed := GlobalRepoGC{PeerMap: map[string]RepoGC{}}, map[string]*GCKeys{}
	var failed error
	for step, err := range steps {
		if err != nil {
			failed = err
			break
		}
		id := step.Peer.String()
		if removed[id] == nil {
			removed[id] = &GCKeys{}
		}
		removed[id].Add(step.Keys...)
		if step.State != GCWaiting {
			sum.PeerMap[id] = RepoGC{Peer: step.Peer, PeerName: step.PeerName, Error: step.Error, Outcome: step.Outcome}
		}
	}
	for id, one := range sum.PeerMap {
		one.Keys = removed[id].Take()
		sum.PeerMap[id] = one
	}
	return sum, failed
}

// Steps yields one final step per peer of a finished GC run, ordered by peer ID string.
func (g GlobalRepoGC) Steps() iter.Seq2[RepoGCStep, error] {
	return func(yield func(RepoGCStep, error) bool) {
		for _, id := range slices.Sorted(maps.Keys(g.PeerMap)) {
			one := g.PeerMap[id]
			step := RepoGCStep{Peer: one.Peer, PeerName: one.PeerName, State: GCDone, Keys: one.Keys, Error: one.Error, Outcome: one.Outcome}
			for _, key := range one.Keys {
				if key.Error == "" {
					step.Blocks++
				}
			}
			if one.Error != "" {
				step.State = GCFailed
			}
			if step.Peer == "" {
				step.Peer, _ = peer.Decode(id) // stays empty if the key is malformed
			}
			if !yield(step, nil) {
				return
			}
		}
	}
}
