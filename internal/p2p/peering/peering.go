package peering

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// pollInterval is the longest time between two checks of the membership.
const pollInterval = 2 * time.Second

// Monitor provides the leader's view of the members.
type Monitor interface {
	WithView(use func([]api.PeerView))
	Changed() <-chan struct{}
}

// Updater passes the other members' IPFS nodes to this peer's node. A private node admits only
// these, so they are saved in Dir: no reports arrive without a leader, and members that restart
// together would otherwise refuse one another.
type Updater struct {
	Self     peer.ID
	Dir      string
	Monitor  Monitor
	Members  func() []peer.ID
	SetPeers func([]peer.AddrInfo)
	Logger   *slog.Logger
	// StayConnected, if not nil, receives the nodes that would not connect to this peer's on demand.
	StayConnected func([]peer.ID)
	// SetIntroduced, if not nil, receives the outside nodes to which users have connected other members.
	SetIntroduced func([]peer.AddrInfo)
	// ConnectAll means that some members cannot dial this peer, although the leader may.
	ConnectAll bool
}

// Run calls SetPeers whenever the members' IPFS nodes or their addresses change, until ctx is done.
func (u Updater) Run(ctx context.Context) error {
	var last memberNodes // nil until the first call of SetPeers
	nodes, err := loadMemberNodes(u.Dir)
	if err != nil {
		u.Logger.Warn("cannot read the saved IPFS nodes of the members; each is admitted once its peer reports", "err", err)
	}
	for {
		changed := u.Monitor.Changed()
		u.Monitor.WithView(func(views []api.PeerView) {
			nodes.update(views, u.Members())
			if u.SetIntroduced != nil {
				u.SetIntroduced(u.introduced(views))
			}
			if u.StayConnected != nil && len(views) > 0 {
				u.StayConnected(u.dependents(views))
			}
		})
		delete(nodes, u.Self)
		if last == nil || !maps.EqualFunc(nodes, last, sameNode) {
			u.SetPeers(nodes.list())
			if err = nodes.save(u.Dir); err != nil {
				u.Logger.Warn("cannot save the IPFS nodes of the members", "err", err)
			}
			last = maps.Clone(nodes)
		} else if err != nil {
			err = nodes.save(u.Dir)
		}
		worker.Report(ctx, err)
		select {
		case <-changed:
		case <-time.After(backoff.UntilPoll(pollInterval)):
		case <-ctx.Done():
			return nil
		}
	}
}

// dependents returns the IPFS nodes that rely on being dialed by this peer's node: all others
// if it cannot be dialed, or else those of earlier releases, which dial only higher IDs.
func (u Updater) dependents(views []api.PeerView) (nodes []peer.ID) {
	at := slices.IndexFunc(views, func(v api.PeerView) bool { return v.Report.Peer == u.Self })
	if at < 0 {
		return nil
	}
	own := &views[at]
	for i := range views {
		r := &views[i].Report
		earlier := r.Workload == nil // an earlier leader drops it from all reports, which only costs connections
		if i != at && r.IPFS != "" && (own.Undialable || u.ConnectAll || earlier && own.Report.IPFS < r.IPFS) {
			nodes = append(nodes, r.IPFS)
		}
	}
	return nodes
}

// introduced returns the nodes that the other members report as introduced.
func (u Updater) introduced(views []api.PeerView) []peer.AddrInfo {
	var addrs []multiaddr.Multiaddr
	for i := range views {
		for _, text := range views[i].Report.Introduced {
			if addr, err := multiaddr.NewMultiaddr(text); err == nil && views[i].Report.Peer != u.Self {
				addrs = append(addrs, addr)
			}
		}
	}
	return nodesAt(addrs)
}

// maxNodeAddrs is how many dead addresses of one node a dial gets through. libp2p reorders them, so
// further ones could displace those that were named first.
const maxNodeAddrs = 2 * api.MaxOrigins

// nodesAt groups addresses by their peer IDs, in the order of first mention. It skips those without one.
func nodesAt(addrs []multiaddr.Multiaddr) (nodes []peer.AddrInfo) {
	for _, addr := range addrs {
		info, err := peer.AddrInfoFromP2pAddr(addr)
		if err != nil {
			continue
		}
		if i := slices.IndexFunc(nodes, func(n peer.AddrInfo) bool { return n.ID == info.ID }); i < 0 {
			nodes = append(nodes, *info)
		} else if len(nodes[i].Addrs) < maxNodeAddrs {
			nodes[i].Addrs = append(nodes[i].Addrs, info.Addrs...)
		}
	}
	return nodes
}

// memberNodes maps each member to its last reported IPFS node.
type memberNodes map[peer.ID]peer.AddrInfo

// loadMemberNodes reads the saved nodes. A missing or corrupt file yields an empty map. The file
// needs no checksum: a node proves its ID with its key, so a corrupt ID admits no one.
func loadMemberNodes(dir string) (memberNodes, error) {
	var stored []memberNodeJSON
	err := datadir.ReadJSON(filepath.Join(dir, datadir.NodesFile), &stored)
	if errors.Is(err, os.ErrNotExist) {
		return memberNodes{}, nil
	}
	if err != nil {
		return memberNodes{}, err
	}
	nodes := memberNodes{}
	for _, s := range stored {
		if s.Member != "" && s.Node.ID != "" {
			nodes[s.Member] = s.Node
		}
	}
	return nodes, nil
}

type memberNodeJSON struct {
	Member peer.ID       `json:"member"`
	Node   peer.AddrInfo `json:"node"`
}

func (m memberNodes) save(dir string) error {
	stored := []memberNodeJSON{}
	for member, node := range m {
		stored = append(stored, memberNodeJSON{member, node})
	}
	slices.SortFunc(stored, func(a, b memberNodeJSON) int { return cmp.Compare(a.Member, b.Member) })
	return datadir.WriteJSON(filepath.Join(dir, datadir.NodesFile), stored)
}

// update applies the latest reports. A member without a report, as after a leader change, keeps its
// node. While this peer's Raft log is still empty, the leader's view decides who is a member.
func (m memberNodes) update(views []api.PeerView, members []peer.ID) {
	for i := range views {
		view := &views[i]
		if view.Report.IPFS != "" && !describes(m[view.Report.Peer], &view.Report) {
			m[view.Report.Peer] = nodeAddrInfo(view.Report)
		}
	}
	for id := range m {
		gone := !slices.Contains(members, id)
		if len(members) == 0 {
			gone = len(views) > 0 && !slices.ContainsFunc(views, func(v api.PeerView) bool { return v.Report.Peer == id })
		}
		if gone {
			delete(m, id)
		}
	}
}

func (m memberNodes) list() []peer.AddrInfo {
	infos := make([]peer.AddrInfo, 0, len(m))
	for _, info := range m {
		infos = append(infos, info)
	}
	slices.SortFunc(infos, func(a, b peer.AddrInfo) int { return cmp.Compare(a.ID, b.ID) })
	return infos
}

// Holders returns the IPFS nodes that probably have a pin's blocks: those of the other allocated
// peers, and the pin's origins.
func Holders(views []api.PeerView, self peer.ID, pin api.Pin) []peer.AddrInfo {
	var out []peer.AddrInfo
	for _, view := range views {
		r := view.Report
		if r.Peer == self || r.IPFS == "" || view.State.Lost() || !pin.AllocatedTo(r.Peer) {
			continue
		}
		out = append(out, nodeAddrInfo(r))
	}
	return append(out, nodesAt(pin.Origins)...)
}

func sameNode(a, b peer.AddrInfo) bool {
	return a.ID == b.ID && slices.EqualFunc(a.Addrs, b.Addrs, multiaddr.Multiaddr.Equal)
}

// describes reports, without allocating, whether info is the node in a report whose addresses all
// end in the node's ID.
func describes(info peer.AddrInfo, r *api.PeerReport) bool {
	return info.ID == r.IPFS && slices.EqualFunc(info.Addrs, r.IPFSAddresses, func(transport, full multiaddr.Multiaddr) bool {
		return len(full) > 0 && transport.Equal(full[:len(full)-1])
	})
}

func nodeAddrInfo(r api.PeerReport) peer.AddrInfo {
	info := peer.AddrInfo{ID: r.IPFS}
	for _, addr := range r.IPFSAddresses {
		if transport, _ := peer.SplitAddr(addr); transport != nil {
			info.Addrs = append(info.Addrs, transport)
		}
	}
	return info
}
