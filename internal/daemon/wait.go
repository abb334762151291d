package daemon

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/membership"
)

// WaitMembers waits until the given peers are members and up, and enough of them are voters.
func (d *Daemon) WaitWhole(ctx context.Context, ids []peer.ID) error {
	for {
		changed := d.monitor.Changed()
		if membersReady(d.monitor.View(), d.log.Members(), ids, d.opts.Config.Voters) {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(100 * time.Millisecond): // membership changes have no notification
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func membersReady(view []api.PeerView, members []api.RaftMember, ids []peer.ID, wanted int) bool {
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
	}
	for _, id := range ids {
		up := slices.ContainsFunc(view, func(v api.PeerView) bool { return v.Report.Peer == id && v.State == api.PeerUp })
		if !up || !slices.ContainsFunc(members, func(m api.RaftMember) bool { return m.ID == id }) {
			return false
		}
	}
	return voters >= membership.VotersAmong(len(ids), wanted)
}
