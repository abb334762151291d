package api

import (
	"fmt"
	"io"
	"iter"
	"time"
)

// Unattributed takes the place of the namespace in the report of the traffic that belongs to none, such as
// requests for a CID on a public gateway. It is not a valid name.
const Unattributed = "(unattributed)"

// Traffic is the size in bytes of the HTTP response bodies in which content was served.
type Traffic struct {
	Bytes     uint64 `json:"bytes"`     // the sum of the other three
	Downloads uint64 `json:"downloads"` // through the REST API, the IPFS proxy and the gateway
	Links     uint64 `json:"links"`     // through download links
	Sites     uint64 `json:"sites"`     // through owned IPNS names, to visitors without credentials
}

// UsageQuery selects usage reports.
type UsageQuery struct {
	// Namespace may be AllNamespaces. An empty one means that of the client.
	Namespace string
	Since     time.Time // a time in the first day; zero for all days
	Month     string    // a calendar month in UTC, such as 2030-01, instead of Since
	// Traffic adds, for an administrator who selects AllNamespaces, the reports of DefaultNamespace and Unattributed,
	// which have only traffic. A peer that does not count traffic then fails with unsupported.
	Traffic bool
}

// WriteTrafficCSV is like WriteGBMonthsCSV, and adds the columns bytes_served, download_bytes, link_bytes and
// site_bytes. The storage cells of DefaultNamespace and Unattributed are empty.
func WriteTrafficCSV(w io.Writer, reports iter.Seq2[UsageReport, error]) error {
	const columns = "byte_hours,gb_months,bytes_served,download_bytes,link_bytes,site_bytes"
	return writeUsageCSV(w, reports, columns, func(namespace string, day DailyUsage) string {
		stored := gbMonthsCells(namespace, day)
		if namespace == DefaultNamespace || namespace == Unattributed {
			stored = ","
		}
		return fmt.Sprintf("%s,%d,%d,%d,%d", stored, day.Served.Bytes, day.Served.Downloads, day.Served.Links, day.Served.Sites)
	})
}
