package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// pollInterval is the longest time between two checks of the membership.
const pollInterval = 2 * time.Second

// keepPeering keeps the IPFS nodes of the cluster connected to one another. In
// a private cluster a node also admits no others than these. They are remembered
// over a restart: while there is no leader nobody reports, and members that all
// come back at once would refuse one another.
func (d *Daemon) keepPeering(ctx context.Context) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var last string
	nodes, err := loadMemberNodes(d.opts.Dir)
	if err != nil {
		d.logger.Warn("cannot read the saved IPFS nodes of the members; each is admitted once its peer reports", "err", err)
	}
	for {
		changed := d.monitor.Changed()
		nodes.update(d.monitor.View(), memberIDs(d.log.Members()))
		delete(nodes, d.ID())
		infos := nodes.list()
		if now := fmt.Sprint(infos); now != last {
			d.node.Peer(infos)
			if err := nodes.save(d.opts.Dir); err != nil {
				d.logger.Warn("cannot save the IPFS nodes of the members", "err", err)
			}
			last = now
		}
		select {
		case <-changed:
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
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
	reported := map[peer.ID]bool{}
	for _, view := range views {
		reported[view.Report.Peer] = true
		if view.Report.IPFS != "" {
			m[view.Report.Peer] = nodeAddrInfo(view.Report)
		}
	}
	for id := range m {
		gone := !slices.Contains(members, id)
		if len(members) == 0 {
			gone = len(views) > 0 && !reported[id]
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
