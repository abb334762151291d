package restapi

import (
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

var reportParams = route.Set{Name: "usage report parameters", Params: []route.Param{
	{Name: "since", Kind: route.Time, Description: "start with the day (UTC) of this time; default: the first recorded day"},
	{Name: "format", Kind: route.Text, Description: "`json`, or `csv` with the columns `namespace`, `day` and `byte_hours`; default: `json`"},
}}

func (s *server) usageOperations() []operation {
	return []operation{
		s.withReadPoint(op("GET", "/namespaces/{name}/usage", s.usageReport, route.Route{
			Scope:   api.ScopeRead,
			Summary: "Returns the usage of a namespace, with byte-hours per day. Without the scope `admin`, a token can read only its own.",
			Sets:    []route.Set{reportParams}, Responses: []any{api.UsageReport{}}, Errors: []api.Code{api.CodeNotFound},
			Example: "since=2026-11-01"})),
		s.withReadPoint(op("GET", "/usage/namespaces", s.usageReports, route.Route{
			Scope: api.ScopeRead,
			Summary: "Lists the usage of every namespace but `default`, for a billing run. " +
				"Without the scope `admin`, a token gets only its own.",
			Sets: []route.Set{reportParams}, Responses: []any{api.UsageReport{}}, Stream: true, Example: "since=2026-11-01"})),
	}
}

// reportOptions parses the since and format parameters of a usage report.
func (q *query) reportOptions() (since time.Time, csv bool) {
	format := q.text("format")
	if format != "" && format != "json" && format != "csv" {
		q.reject("format", "json or csv")
	}
	return q.timestamp("since"), format == "csv"
}

func (s *server) usageReport(w http.ResponseWriter, r *http.Request, q *query) {
	name := q.pathNamespace(r)
	since, csv := q.reportOptions()
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	report, err := s.config.Tenancy.UsageReport(r.Context(), name, since)
	if csv {
		s.respondCSV(w, r, func(yield func(api.UsageReport, error) bool) { yield(report, err) })
		return
	}
	var reserved map[string]uint64
	if err == nil {
		reserved, err = s.reservedBytes(r.Context())
	}
	report.Days, report.ReservedBytes = nonNil(report.Days), reserved[report.Namespace]
	s.respond(w, r, report, err)
}

func (s *server) usageReports(w http.ResponseWriter, r *http.Request, q *query) {
	switch since, csv := q.reportOptions(); {
	case q.err != nil:
		s.fail(w, r, q.err)
	case csv:
		s.respondCSV(w, r, s.allReports(r.Context(), since))
	default:
		stream(s.responder, w, r, s.allReports(r.Context(), since), encodeValue)
	}
}

// allReports yields the usage report of each namespace that the caller may see, except the default one.
func (s *server) allReports(ctx context.Context, since time.Time) iter.Seq2[api.UsageReport, error] {
	return func(yield func(api.UsageReport, error) bool) {
		all, err := s.config.Tenancy.Namespaces(ctx)
		var reserved map[string]uint64
		if err == nil {
			reserved, err = s.reservedBytes(ctx)
		}
		if err != nil {
			yield(api.UsageReport{}, err)
			return
		}
		for _, namespace := range all {
			if namespace.Name == api.DefaultNamespace {
				continue
			}
			report, err := s.config.Tenancy.UsageReport(ctx, namespace.Name, since)
			if errors.Is(err, api.ErrNotFound) { // removed since it was listed
				continue
			}
			report.Days, report.ReservedBytes = nonNil(report.Days), reserved[namespace.Name]
			if !yield(report, err) || err != nil {
				return
			}
		}
	}
}

// respondCSV buffers the table and sends it with a Content-Length. CSV has no end mark, and a
// truncated table must not pass for a complete one.
func (s *server) respondCSV(w http.ResponseWriter, r *http.Request, reports iter.Seq2[api.UsageReport, error]) {
	table := s.spools.New(r.Context())
	defer table.Close()
	if err := api.WriteUsageCSV(table, reports); err != nil {
		s.fail(w, r, err)
		return
	}
	table.End()
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Length", strconv.FormatInt(table.Len(), 10))
	// After a failure the response is shorter than announced, which the client detects.
	_, _ = io.Copy(w, table)
}
