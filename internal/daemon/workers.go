package daemon

import (
	"github.com/holdfast-ipfs/holdfast/api"
)

func (d *Daemon) localWorkers() api.PeerWorkers {
	return api.PeerWorkers{Peer: d.ID(), PeerName: d.opts.Config.PeerName, Workers: d.workers.List(), Time: d.seams.Wall().UTC()}
}
