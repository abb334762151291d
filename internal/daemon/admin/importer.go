package admin

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Importer applies the batches of an import inside a running peer, for the caller in the context.
type Importer struct {
	Cluster *cluster.Cluster
	Pinset  *state.Pinset
	Kinds   records.Restorers
	// Closure returns that of the cluster. If it is nil, the input of a closed cluster is refused.
	Closure func() managed.Closure
}

// Tenants returns the namespaces and API tokens. It fails without a leader, because a stale answer could
// hide that a token was revoked.
func (i Importer) Tenants(ctx context.Context) (out importer.TenantsResult, err error) {
	bounded, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	if err := i.Cluster.Barrier(bounded); err != nil {
		return out, err
	}
	members, err := i.Pinset.Members()
	if err != nil {
		return out, err
	}
	for _, member := range members {
		out.Members = append(out.Members, member.ID)
		if member.Draining {
			out.Draining++
		}
	}
	if i.Closure != nil {
		out.Closure = i.Closure()
	}
	out.CommandVersion = i.Pinset.Version()
	out.Supported = out.CommandVersion >= api.NamespacesSince
	return withContents(ctx, out, i.Pinset, i.Cluster.Now())
}

// withContents adds what a plan compares its input with. It reads the history last, which then has every removal.
func withContents(ctx context.Context, out importer.TenantsResult, pinset *state.Pinset, now time.Time) (_ importer.TenantsResult, err error) {
	if out.Tenants, err = backup.DumpTenants(ctx, pinset, now); err != nil {
		return out, err
	}
	for record, err := range pinset.Records("", api.AllNamespaces) {
		if err != nil {
			return out, err
		}
		if record.HasSecret && record.Namespace != records.ClusterWide {
			out.Secrets = append(out.Secrets, record)
		}
	}
	for webhook, err := range pinset.Webhooks(api.AllNamespaces) {
		if err != nil {
			return out, err
		}
		out.Secrets = append(out.Secrets, state.Record{RecordKey: importer.WebhookKey(webhook.Namespace, webhook.ID)})
	}
	out.History, err = importer.ReadHistory(ctx, pinset.Audit)
	return out, err
}

// ImportTenants stores namespaces and API tokens.
func (i Importer) ImportTenants(ctx context.Context, lines *importer.Lines) (importer.ImportResult, error) {
	return i.apply(ctx, (*changer).importTenants, lines)
}

// Import stores pins, claims and records. If there are holders, they replace those that the pins name.
// Existing pins stay as they are: an expiry or a replacement that their owner has since cancelled must not return.
func (i Importer) Import(ctx context.Context, lines *importer.Lines, holders []peer.ID) (importer.ImportResult, error) {
	return i.apply(ctx, func(c *changer, ctx context.Context, lines *importer.Lines) error {
		c.holders, c.keeps = holders, true
		return c.importPins(ctx, lines)
	}, lines)
}

func (i Importer) apply(ctx context.Context, do change, lines *importer.Lines) (importer.ImportResult, error) {
	before, err := i.Cluster.ReadAt(ctx, api.ReadPoint{Consistent: true})
	if err != nil {
		return importer.ImportResult{}, err
	}
	return do.apply(ctx, i.Cluster, i.Pinset, i.Kinds, before, lines)
}
