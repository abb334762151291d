package dashboard

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

type auditData struct {
	Rows       []api.AuditRecord
	Pager      pager
	Namespaces namespaceChoice
}

func (v *request) audit() error {
	ctx, cancel := v.context()
	defer cancel()
	how := view{Template: "audit", Title: "Audit log", Section: "audit"}
	data := auditData{Namespaces: v.chooseNamespace(ctx, v.namespaceOrAll(), true)}
	query := api.AuditQuery{Namespace: v.namespaceOrAll(), Token: strings.TrimSpace(v.query.Get("token"))}
	var err error
	if text := strings.TrimSpace(v.query.Get("cid")); text != "" {
		query.Cid, err = reported.Cid(text)
	}
	if err == nil {
		data.Rows, data.Pager, err = v.auditPage(ctx, query)
	}
	if api.CodeOf(err) == api.CodeInvalid {
		v.problem = describeError(err)
	} else if err != nil {
		return err
	}
	return render(v, how, data)
}

// auditCursor is a position in the audit log, read from its end. One log entry can have many records.
type auditCursor struct {
	index uint64 // the newest log entry to read
	skip  uint16 // how many of its newest matching records earlier pages have shown
}

// auditPage returns the page of records that the URL selects, newest first.
func (v *request) auditPage(ctx context.Context, query api.AuditQuery) ([]api.AuditRecord, pager, error) {
	var at auditCursor
	var err error
	if text := v.query.Get("after"); text == "" {
		at.index, err = v.appliedIndex(ctx)
	} else if _, err = fmt.Sscanf(text, "%d.%d", &at.index, &at.skip); err != nil {
		err = api.Errorf(api.CodeInvalid, "the address names an invalid position in the log; start from the first page")
	}
	if err != nil {
		return nil, pager{}, err
	}
	records, err := v.newestRecords(ctx, query, at.index, int(at.skip)+pageSize+1)
	if err != nil {
		return nil, pager{}, err
	}
	end, next := int(at.skip)+pageSize, ""
	if len(records) > end {
		index := records[end].Index
		next = fmt.Sprintf("%d.%d", index, end-slices.IndexFunc(records, func(r api.AuditRecord) bool { return r.Index == index }))
	}
	return records[min(int(at.skip), len(records)):min(end, len(records))], v.cursorPager(next), nil
}

// appliedIndex returns the last log index that this peer has applied.
func (v *request) appliedIndex(ctx context.Context) (uint64, error) {
	response, err := v.call(ctx, http.MethodHead, "/allocations", nil)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	return strconv.ParseUint(response.Header.Get("X-Cluster-Index"), 10, 64)
}

// maxWindowRecords bounds the records that newestRecords reads in one request, unless one log entry has more.
const maxWindowRecords = 2000

// newestRecords returns at least want records up to the log index last, if there are as many, newest
// first. The API lists only oldest first, so it reads windows of the log from the end. A window grows
// while it has few matches and shrinks when it has too many.
func (v *request) newestRecords(ctx context.Context, query api.AuditQuery, last uint64, want int) (records []api.AuditRecord, err error) {
	for width := uint64(4); last > 0 && len(records) < want; {
		width = min(width, last)
		query.After = last - width
		var window []api.AuditRecord
		crowded := false
		for record, err := range v.client.Audit(ctx, query) {
			if err != nil {
				return nil, err
			}
			if record.Index > last {
				break
			}
			if crowded = len(window) == maxWindowRecords && width > 1; crowded {
				break
			}
			window = append(window, record)
		}
		if crowded {
			width = max(1, width/8)
			continue
		}
		slices.Reverse(window)
		records, last = append(records, window...), query.After
		width = min(width, last/4+1) * 4
	}
	return records, nil
}
