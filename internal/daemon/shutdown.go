package daemon

import (
	"cmp"
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/monitor"
)

// reportSender withholds the shutdown report of a peer that exits on an error or before it was ready, so that
// repair treats the exit as a crash.
type reportSender struct {
	monitor.Sender
	daemon *Daemon
}

func (s reportSender) Report(ctx context.Context, to peer.ID, report api.PeerReport) (api.Digest, error) {
	if !report.Stopping {
		return s.Sender.Report(ctx, to, report)
	}
	if s.daemon.failed.Load() {
		return api.Digest{}, api.Errorf(api.CodeUnavailable, "this peer has failed")
	}
	select {
	case <-s.daemon.ready:
	default:
		if view, _ := s.daemon.monitor.Lookup(report.Peer); view.Stopped.IsZero() {
			return api.Digest{}, api.Errorf(api.CodeUnavailable, "this peer was never ready")
		}
		// Silence would end the grace of its last shutdown, and a report without an error would renew it.
		report.NodeError = cmp.Or(report.NodeError, "the peer stopped before it was ready")
	}
	return s.Sender.Report(ctx, to, report)
}
