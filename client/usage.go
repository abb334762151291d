package client

import (
	"cmp"
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// QueryUsage is like UsageReport and UsageReports, and can also select a calendar month and the traffic that no
// customer pays for. api.WriteTrafficCSV turns the result into a table.
func (c *Client) QueryUsage(ctx context.Context, query api.UsageQuery) iter.Seq2[api.UsageReport, error] {
	req := ops.ReportRequest{Namespace: cmp.Or(query.Namespace, c.config.Namespace), Since: query.Since, Month: query.Month, Traffic: query.Traffic}
	return func(yield func(api.UsageReport, error) bool) {
		each := func(report api.UsageReport, err error) bool { return yield(report.WithGBMonths(), err) } // an older peer sends only byte-hours
		if req.Namespace == api.AllNamespaces {
			list(ctx, c.sender, ops.UsageReports, req)(each)
		} else {
			each(invoke(ctx, c.sender, ops.UsageReport, req))
		}
	}
}
