package daemon

import (
	"cmp"
	"context"
	"runtime/debug"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/observe/overview"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// The content reader finds out at run time whether its node resolves names.
var _, _ content.NameResolver = (*node.Node)(nil), (*remote.Node)(nil)

// openDownloadDenylists loads the denylists of a peer with an external node, where they cover only
// downloads. Such a peer starts even if they are unusable, but then refuses downloads.
func (d *Daemon) openDownloadDenylists() {
	paths := d.opts.Config.GatewayDenylists
	if len(paths) == 0 {
		return
	}
	if d.denied, d.deniedErr = denylist.Open(paths, d.loggerFor("denylists")); d.deniedErr != nil {
		d.logger.Error("cannot load ipfs.gateway_denylists, so downloads are refused; correct the setting and restart", "err", d.deniedErr)
	}
	d.alertSources = append(d.alertSources, d.denied.Conditions)
}

var errNoDenylists = api.Errorf(api.CodeForbidden, "forbidden: this peer serves no content, because it cannot load ipfs.gateway_denylists; see its log")

// permitProof applies the denylists to a storage proof for a client. The peers' challenges of one
// another cover denied content too.
func (d *Daemon) permitProof(proof api.Proof) error {
	if d.deniedErr != nil {
		return errNoDenylists
	}
	archive := d.denied.NewArchive()
	denial := cmp.Or(archive.Path("/ipfs/"+proof.Cid.String()), archive.Root(proof.Cid.Cid))
	blocks := proof.Blocks
	if proof.Content != nil { // it begins with the root too
		blocks = nil
		for _, block := range proof.Content.Blocks {
			blocks = append(blocks, api.ProofBlock{Cid: block.Cid, Data: block.Data})
		}
	}
	for _, block := range blocks {
		denial = cmp.Or(denial, d.denied.Block(block.Cid.Cid), archive.Read(block.Cid.Cid, block.Data))
	}
	if denial != nil {
		return api.Errorf(api.CodeGone, "a proof contains blocks of the pin, and %w", denial)
	}
	return nil
}

// contentReader returns the reader of the download routes, which follows the gateway's restrictions.
func (d *Daemon) contentReader(service *tenancy.Service) *content.Reader {
	permit := service.PermitRead
	if d.deniedErr != nil {
		permit = func(context.Context, api.Cid) (api.PinMode, error) {
			return "", errNoDenylists
		}
	}
	return content.New(content.Deps{
		Node:          d.node,
		Peers:         readSessions(d.blockSources()),
		Cache:         d.readCache,
		Permit:        permit,
		Denied:        d.denied,
		Network:       d.opts.Config.GatewayFetch,
		MaxConcurrent: gatewayConcurrency(debug.SetMemoryLimit(-1)),
	})
}

func (d *Daemon) startOverview(g *worker.Group) {
	d.overview = overview.New(overview.Deps{Self: d.ID(), Cluster: d.cluster, Pinset: d.state, Raft: d.log, View: d.monitor.View,
		HistoryOf: d.remote.History, Wall: d.seams.Wall})
	g.Go(worker.Essential("overview", d.overview.Run))
}
