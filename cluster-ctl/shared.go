package main

import (
	"cmp"
	"errors"
	"iter"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// The functions in this file tell an administrator about CIDs that other namespaces pin. Peers name
// those namespaces to nobody else.

// noteOthers names the other namespaces that pin a CID, on stderr.
func noteOthers(to *show.Screen, namespaces []string) {
	if len(namespaces) > 0 && !to.JSON { // a JSON result lists them
		to.Notef("note: other namespaces pin this CID: %s; select one with --namespace", show.Name(strings.Join(namespaces, ", ")))
	}
}

// explainAbsence returns err. If that says that a CID is not pinned, it names the namespaces that do pin it.
func (p *program) explainAbsence(c *cli.Context, cidOrPath string, err error) error {
	if id, invalid := api.ParseCid(cidOrPath); invalid == nil && errors.Is(err, api.ErrNotFound) {
		info, _ := p.cluster.Status(c.Context, id, true) // without it, there is no note
		noteOthers(&p.Screen, info.OtherNamespaces)
	}
	return err
}

// acrossNamespaces passes on the statuses of the CIDs that query names, with a note on those that other
// namespaces pin. Unless a namespace was selected, a CID that only they pin gets its status in the cluster.
func (p *program) acrossNamespaces(c *cli.Context, to *show.Screen, query api.StatusQuery,
	all iter.Seq2[api.GlobalPinInfo, error]) iter.Seq2[api.GlobalPinInfo, error] {
	if len(query.Cids) == 0 {
		return noteSharedFailures(to, all)
	}
	return func(yield func(api.GlobalPinInfo, error) bool) {
		for info, err := range all {
			noteOthers(to, info.OtherNamespaces)
			shown := func(yield func(api.GlobalPinInfo, error) bool) { yield(info, err) }
			if len(info.OtherNamespaces) > 0 && info.Created.IsZero() && c.String("namespace") == "" {
				query.Cids = []api.Cid{info.Cid}
				shown = p.cluster.In(api.AllNamespaces).StatusAll(c.Context, query)
			}
			for info, err := range shown {
				if !yield(info, err) {
					return
				}
			}
		}
	}
}

// noteSharedFailures passes on a listing, with a note on each failed pin that namespaces share. It is
// listed under one of them, which need not be the one that failed.
func noteSharedFailures(to *show.Screen, all iter.Seq2[api.GlobalPinInfo, error]) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		for info, err := range all {
			if !to.JSON && len(info.OtherNamespaces) > 0 && copies.In(info).Failed > 0 {
				to.Notef("note: the namespaces %s, %s share %s; its status with --namespace shows for which it fails",
					show.Name(cmp.Or(info.Namespace, api.DefaultNamespace)), show.Name(strings.Join(info.OtherNamespaces, ", ")), info.Cid)
			}
			if !yield(info, err) {
				return
			}
		}
	}
}
