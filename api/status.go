package api

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// TrackerStatus is the status of one pin on one peer. Values are bit flags, so a filter is their
// bitwise OR. The filter 0 selects every status.
type TrackerStatus uint32

// Statuses, named as in IPFS Cluster.
const (
	StatusClusterError TrackerStatus = 1 << iota // the peer did not respond
	StatusPinError
	StatusUnpinError
	StatusPinned
	StatusPinning
	StatusUnpinning
	StatusUnpinned
	StatusRemote // in the pinset, but allocated to other peers
	StatusPinQueued
	StatusUnpinQueued
	StatusSharded
	StatusUnexpectedlyUnpinned // allocated, but neither pinned nor in progress
	// StatusStuck is only a filter. It selects the pins for which GlobalPinInfo.Stuck is true.
	StatusStuck

	StatusUndefined TrackerStatus = 0
	StatusError                   = StatusClusterError | StatusPinError | StatusUnpinError
	StatusQueued                  = StatusPinQueued | StatusUnpinQueued
)

var statusNames = []struct {
	status TrackerStatus
	name   string
}{
	{StatusUndefined, "undefined"},
	{StatusClusterError, "cluster_error"},
	{StatusPinError, "pin_error"},
	{StatusUnpinError, "unpin_error"},
	{StatusError, "error"},
	{StatusPinned, "pinned"},
	{StatusPinning, "pinning"},
	{StatusUnpinning, "unpinning"},
	{StatusUnpinned, "unpinned"},
	{StatusRemote, "remote"},
	{StatusPinQueued, "pin_queued"},
	{StatusUnpinQueued, "unpin_queued"},
	{StatusQueued, "queued"},
	{StatusSharded, "sharded"},
	{StatusUnexpectedlyUnpinned, "unexpectedly_unpinned"},
	{StatusStuck, "stuck"},
}

// String returns the name of the status, or a comma-separated list for a combination.
func (s TrackerStatus) String() string {
	for _, row := range statusNames {
		if row.status == s {
			return row.name
		}
	}
	var names []string
	for _, row := range statusNames {
		if row.status != 0 && row.status&(row.status-1) == 0 && s&row.status != 0 {
			names = append(names, row.name)
		}
	}
	return strings.Join(names, ",")
}

// Match reports whether filter selects s.
func (s TrackerStatus) Match(filter TrackerStatus) bool {
	return filter == StatusUndefined || s&filter != 0
}

// ParseTrackerStatus parses a comma-separated list of status names as a filter. The empty string
// selects every status. Errors have code invalid.
func ParseTrackerStatus(text string) (TrackerStatus, error) {
	var out TrackerStatus
	if text == "" {
		return out, nil
	}
next:
	for _, name := range strings.Split(text, ",") {
		for _, row := range statusNames {
			if row.name == strings.TrimSpace(name) && row.name != "undefined" {
				out |= row.status
				continue next
			}
		}
		return 0, Errorf(CodeInvalid, "unknown status %q; the statuses are %s", name, StatusNames())
	}
	return out, nil
}

// StatusNames returns the names allowed in a filter, separated by commas.
func StatusNames() string {
	var names []string
	for _, row := range statusNames {
		if row.status != StatusUndefined {
			names = append(names, row.name)
		}
	}
	return strings.Join(names, ", ")
}

// MarshalJSON encodes the status as its name.
func (s TrackerStatus) MarshalJSON() ([]byte, error) { return json.Marshal(s.String()) }

// UnmarshalJSON decodes a status name.
func (s *TrackerStatus) UnmarshalJSON(data []byte) error {
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return err
	}
	if text == "undefined" {
		*s = StatusUndefined
		return nil
	}
	parsed, err := ParseTrackerStatus(text)
	if err != nil {
		return err
	}
	*s = parsed
	return nil
}

// PinInfoShort is the status of one pin on one peer, as listed in GlobalPinInfo.PeerMap.
type PinInfoShort struct {
	PeerName      string                `json:"peername"`
	IPFS          peer.ID               `json:"ipfs_peer_id,omitempty"`
	IPFSAddresses []multiaddr.Multiaddr `json:"ipfs_peer_addresses,omitempty"`
	Status        TrackerStatus         `json:"status"`
	Timestamp     time.Time             `json:"timestamp"` // when the status was reached
	Error         string                `json:"error"`
	AttemptCount  int                   `json:"attempt_count"`
	PriorityPin   bool                  `json:"priority_pin"`
	// ErrorCode is the code of the error. This and the following fields are not in IPFS Cluster.
	ErrorCode   Code       `json:"error_code,omitempty"`
	Reason      PinReason  `json:"reason,omitempty"`        // machine-readable failure reason (see docs/operations/troubleshooting.md); absent if nothing failed, and from older versions
	Blocks      uint64     `json:"blocks,omitempty"`        // blocks stored so far
	Bytes       uint64     `json:"bytes,omitempty"`         // bytes stored so far
	NextAttempt *time.Time `json:"next_attempt,omitempty"`  // when a failed pin will be retried
	LastBlockAt *time.Time `json:"last_block_at,omitempty"` // when the last block was received
	// UnprovenSince is when the peer first failed a storage proof for a pin that it reports as pinned,
	// which makes the leader create another replica; nil if no proof is failing.
	UnprovenSince *time.Time `json:"unproven_since,omitempty"`
	// Shards is the number of the pin's shards that are allocated to the peer. A peer that has shards but not the
	// root has the status remote.
	Shards uint64 `json:"shards,omitempty"`
	// Checking means that the peer is still hashing its copy or its shards, after a request to recover the pin or
	// after a repair.
	Checking bool `json:"checking,omitempty"`

	// Shallow lists the peer's copies for the claims that are not recursive, shallowest first. Like Shared,
	// it is sent only between peers, because it reveals the claims of other namespaces.
	Shallow []ShallowCopy `json:"-" codec:",omitempty"`
	// Shared reports that the peer has held the pin for several namespaces at once.
	Shared bool `json:"-" codec:",omitempty"`
	// CompletedFor lists, by Claim.Ref, the pending claims on a shared pin whose limits allowed its size when
	// the peer had all of it. They may have been reported as pinned, so a lower limit does not apply to them.
	CompletedFor []string `json:"-" codec:",omitempty"`
	// Recounting reports that Bytes is from an earlier release and may be too high. The peer is measuring it again.
	Recounting bool `json:"-" codec:",omitempty"`
	// Limit is the exceeded limit of ReasonTooLarge, or LimitOfPeer if ReasonDiskFull would apply to an empty disk too. It is 0 from older versions.
	Limit SizeLimit `json:"-" codec:",omitempty"`
}

// Trusted returns the status as repair sees it: a replica that failed a storage proof counts as
// StatusPinError.
func (p PinInfoShort) Trusted() TrackerStatus {
	if p.Status == StatusPinned && p.UnprovenSince != nil {
		return StatusPinError
	}
	return p.Status
}

// UnmarshalJSON decodes the status, parsing addresses as multiaddrs. A copy that GET /pins/{cid} marks as complete
// is pinned, although the response holds that status back from IPFS Cluster's clients.
func (p *PinInfoShort) UnmarshalJSON(data []byte) error {
	type plain PinInfoShort
	aux := struct {
		*plain
		IPFSAddresses []string `json:"ipfs_peer_addresses"`
		Complete      bool     `json:"complete"`
	}{plain: (*plain)(p)}
	if err := json.Unmarshal(data, &aux); err != nil {
		return err
	}
	if aux.Complete {
		p.Status = StatusPinned
	}
	addrs, err := parseAddrs(aux.IPFSAddresses)
	p.IPFSAddresses = addrs
	return err
}

// PinInfo is the status of one pin on one peer.
type PinInfo struct {
	Cid  Cid
	Name string
	Peer peer.ID `json:",omitempty"`
	// Mode is the pin mode that the status refers to. A lagging peer may not know yet that the mode has
	// changed. It is empty from older versions.
	Mode PinMode `json:",omitempty"`
	// Form is the Pin.Form that the status refers to, which a lagging peer may not know either.
	Form string `json:",omitempty"`
	PinInfoShort
}

// GlobalPinInfo is the status of one pin on all relevant peers. PeerMap is keyed by peer ID.
type GlobalPinInfo struct {
	Cid         Cid                     `json:"cid"`
	Name        string                  `json:"name"`
	Allocations []peer.ID               `json:"allocations"`
	Origins     []multiaddr.Multiaddr   `json:"origins"`
	Created     time.Time               `json:"created"`
	Metadata    map[string]string       `json:"metadata"`
	PeerMap     map[string]PinInfoShort `json:"peer_map"`

	// Namespace is the namespace that the pin belongs to; absent for the default namespace.
	Namespace string `json:"namespace,omitempty"`
	// OtherNamespaces lists the other namespaces that pin the CID. Only administrators get it.
	OtherNamespaces []string `json:"other_namespaces,omitempty"`
	// Claimed reports that the pin is built from claims (see Claim) rather than stored as a plain pin.
	Claimed bool `json:"-" codec:",omitempty"`
	// Sharding is the state of the pin's shards; absent if it has none.
	Sharding *ShardStatus `json:"sharding,omitempty"`
}

// UnmarshalJSON decodes the status, parsing origins as multiaddrs.
func (g *GlobalPinInfo) UnmarshalJSON(data []byte) error {
	type plain GlobalPinInfo
	aux := struct {
		*plain
		Origins []string `json:"origins"`
	}{plain: (*plain)(g)}
	if err := json.Unmarshal(data, &aux); err != nil {
		return err
	}
	addrs, err := parseAddrs(aux.Origins)
	g.Origins = addrs
	return err
}

// progressWindow is how recent a holder's last block must be for its retry to count as progress.
const progressWindow = 10 * time.Second

// Stuck reports whether a pin has no reachable complete copy and no holder is making progress:
// each one has failed, finds no provider, is down, or was removed. If a holder is lost, a
// replacement that has no block yet is not progress. PeerMap must be unfiltered.
func (g GlobalPinInfo) Stuck(now time.Time) bool {
	lost := slices.ContainsFunc(g.Allocations, func(id peer.ID) bool {
		short, member := g.PeerMap[id.String()]
		return !member || short.Status == StatusClusterError
	})
	for _, short := range g.PeerMap {
		switch short.Trusted() {
		case StatusPinned:
			return false
		case StatusPinQueued, StatusPinning:
			receiving := short.LastBlockAt != nil && now.Sub(*short.LastBlockAt) < progressWindow
			if receiving || short.Reason == "" && (!lost || short.Blocks > 0) {
				return false
			}
		}
	}
	return true
}

// StatusQuery selects pin statuses. Results are in CID byte order.
type StatusQuery struct {
	Filter TrackerStatus // StatusUndefined selects all
	Cids   []Cid         // empty selects all
	Local  bool          // report only the queried peer's own statuses
	After  Cid           // if defined, start after this CID
	Limit  int           // 0 means no limit
	// Pins filters by pinset entry. If it has any condition, CIDs that are not in the pinset are
	// excluded. Its After and Limit are ignored.
	Pins PinFilter
	// SignedOnce, used between peers, requests the responding peer's name and addresses in the first
	// status only, to save space. Nothing is cryptographically signed. Older versions repeat them in
	// every status.
	SignedOnce bool
	// OmitRemote leaves the entries with StatusRemote out of each PeerMap, which may then be empty. It
	// does not change which pins are selected, and has no effect with a Filter.
	OmitRemote bool
	// Holdings asks for what each holder of a sharded pin stores itself, which may be only the root, instead of the
	// state of the content. It applies within a peer: neither REST nor RPC carries it.
	Holdings bool `codec:"-" json:"-"`
}

// Shows reports whether a PeerMap in the result includes the entries that have status s.
func (q StatusQuery) Shows(s TrackerStatus) bool {
	if q.Filter == StatusUndefined {
		return !q.OmitRemote || s != StatusRemote
	}
	return s.Match(q.Filter)
}

// GlobalInfo returns a GlobalPinInfo for p with an empty PeerMap.
func (p Pin) GlobalInfo() GlobalPinInfo {
	g := GlobalPinInfo{Cid: p.Cid, Name: p.Name, Allocations: p.Allocations, Origins: p.Origins,
		Created: p.Timestamp, Metadata: p.Metadata, PeerMap: map[string]PinInfoShort{}, Namespace: p.Namespace, Claimed: p.Claimed}
	if g.Allocations == nil {
		g.Allocations = []peer.ID{}
	}
	if g.Origins == nil {
		g.Origins = []multiaddr.Multiaddr{}
	}
	return g
}

// parseAddrs parses multiaddrs. It preserves the difference between a nil and an empty list, so
// that JSON round-trips.
func parseAddrs(texts []string) ([]multiaddr.Multiaddr, error) {
	if texts == nil {
		return nil, nil
	}
	out := make([]multiaddr.Multiaddr, 0, len(texts))
	for _, text := range texts {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return nil, Errorf(CodeInvalid, "%q is not a multiaddr: %w", text, err)
		}
		out = append(out, addr)
	}
	return out, nil
}
