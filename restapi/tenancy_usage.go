package restapi

import (
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
)

func (s *server) usageReport(w http.ResponseWriter, r *http.Request, req ops.ReportRequest) {
	report, err := s.config.Tenancy.UsageReport(r.Context(), req.Namespace, req.From())
	report = withTotals(report, req.Month)
	if req.Format == "csv" {
		s.respondCSV(w, r, req, func(yield func(api.UsageReport, error) bool) { yield(report, err) })
		return
	}
	var reserved map[string]uint64
	if err == nil {
		reserved, err = s.reservedBytes(r.Context())
	}
	report.ReservedBytes = reserved[report.Namespace]
	s.respond(w, r, report, err)
}

func (s *server) usageReports(w http.ResponseWriter, r *http.Request, req ops.ReportRequest) {
	reports := s.allReports(r.Context(), req)
	if req.Format == "csv" {
		s.respondCSV(w, r, req, reports)
		return
	}
	stream(s.responder, w, r, reports, encodeValue)
}

// allReports yields the usage report of each namespace that the caller may see, except the default one.
func (s *server) allReports(ctx context.Context, req ops.ReportRequest) iter.Seq2[api.UsageReport, error] {
	return func(yield func(api.UsageReport, error) bool) {
		all, err := s.config.Tenancy.Namespaces(ctx)
		var reserved map[string]uint64
		if err == nil {
			reserved, err = s.reservedBytes(ctx)
		}
		var unbilled []api.UsageReport
		if counting, ok := s.config.Tenancy.(optional.TrafficTenancy); ok && req.Traffic && err == nil {
			unbilled, err = counting.UnbilledTraffic(ctx, req.From())
		}
		if err != nil {
			yield(api.UsageReport{}, err)
			return
		}
		for _, namespace := range all {
			if namespace.Name == api.DefaultNamespace {
				continue
			}
			report, err := s.config.Tenancy.UsageReport(ctx, namespace.Name, req.From())
			if errors.Is(err, api.ErrNotFound) { // removed since it was listed
				continue
			}
			report.ReservedBytes = reserved[namespace.Name]
			if !yield(withTotals(report, req.Month), err) || err != nil {
				return
			}
		}
		for _, report := range unbilled {
			if !yield(withTotals(report, req.Month), nil) {
				return
			}
		}
	}
}

// withTotals returns a report with only the days of month, unless that is empty, and with their totals.
func withTotals(report api.UsageReport, month string) api.UsageReport {
	days, total := []api.DailyUsage{}, api.Traffic{}
	for _, day := range report.Days {
		if strings.HasPrefix(day.Day, month) {
			days = append(days, day)
			total.Bytes += day.Served.Bytes
			total.Downloads += day.Served.Downloads
			total.Links += day.Served.Links
			total.Sites += day.Served.Sites
		}
	}
	report.Days, report.Served = days, total
	return report.WithGBMonths()
}

// respondCSV buffers the table and sends it with a Content-Length. CSV has no end mark, and a
// truncated table must not pass for a complete one.
func (s *server) respondCSV(w http.ResponseWriter, r *http.Request, req ops.ReportRequest, reports iter.Seq2[api.UsageReport, error]) {
	table := s.spools.New(r.Context())
	defer table.Close()
	write := api.WriteUsageCSV
	if req.Traffic {
		write = api.WriteTrafficCSV
	} else if req.GBMonths {
		write = api.WriteGBMonthsCSV
	}
	if err := write(table, reports); err != nil {
		s.fail(w, r, err)
		return
	}
	table.End()
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Length", strconv.FormatInt(table.Len(), 10))
	// After a failure the response is shorter than announced, which the client detects.
	_, _ = io.Copy(w, table)
}
