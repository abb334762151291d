package ops

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// MonthLayout is the time layout of a calendar month.
const MonthLayout = "2006-01"

// CheckMonth checks the month of a usage report.
func CheckMonth(text string) error {
	if _, err := time.Parse(MonthLayout, text); err != nil {
		return api.Errorf(api.CodeInvalid, "%.40q is not a month; give the year and the month, such as 2030-01", text)
	}
	return nil
}

func checkReport(r ReportRequest) error {
	switch {
	case r.Month == "":
		return nil
	case !r.Since.IsZero():
		return api.Errorf(api.CodeInvalid, "month and since each select the days of the report; give only one of them")
	}
	return CheckMonth(r.Month)
}

// From returns a time in the first day of a valid request, or zero for all days.
func (r ReportRequest) From() time.Time {
	if first, err := time.Parse(MonthLayout, r.Month); err == nil {
		return first
	}
	return r.Since
}

// TrafficCount is what was served for a namespace on one day. Its JSON is permanent.
type TrafficCount struct {
	Namespace string    `json:"namespace"`
	Created   uint64    `json:"created"` // log index that tells the namespace from a removed one of its name
	Day       int64     `json:"day"`     // since 1970-01-01, UTC
	Bytes     [3]uint64 `json:"bytes"`   // downloads, links, sites
}

// TrafficBatch is a numbered set of counts, which a peer offers unchanged until the leader has committed it.
type TrafficBatch struct {
	Number uint64
	Counts []TrafficCount
	More   bool // the peer has further counts
}

// TakeTraffic is sent by the leader, with the number of the peer's last committed batch.
var TakeTraffic = operation.Op[uint64, TrafficBatch]{
	Name: "Traffic.Take", AnyPeer: true, ReadOnly: true, Roles: operation.Members, Scope: api.ScopeAdmin,
	Summary: "Runs on any member: returns the bytes that it has served and the leader has not committed yet.",
}

// CollectTraffic is sent by a peer that is stopping.
var CollectTraffic = operation.Op[peer.ID, operation.None]{
	Name: "Traffic.Collect", Roles: operation.Members, Since: api.PromisesSince, Scope: api.ScopeAdmin,
	Summary: "Commits the bytes that a member has served, without waiting for the next round.",
}
