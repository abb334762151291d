package daemon

import (
	"context"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/monitor"
)

// reportSender withholds the shutdown report of a peer that exits on an error, so that repair treats the exit as a crash.
type reportSender struct {
	monitor.Sender
	failed *atomic.Bool
}

func (s reportSender) Report(ctx context.Context, to peer.ID, report api.PeerReport) (api.Digest, error) {
	if report.Stopping && s.failed.Load() {
		return api.Digest{}, api.Errorf(api.CodeUnavailable, "this peer has failed")
	}
	return s.Sender.Report(ctx, to, report)
}
