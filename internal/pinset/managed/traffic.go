package managed

import "github.com/holdfast-ipfs/holdfast/api"

// The kinds of the records that count the bytes served. Exports have only the months of customers' namespaces,
// because a record line would make other programs refuse the export of a plain pinset.
const (
	TrafficKind        = "traffic"         // one month of one namespace
	TrafficJournalKind = "traffic_journal" // the leader's last round of collection
)

// TrafficSince is the first command version in which a namespace's traffic is removed with it, and so may be stored.
const TrafficSince = api.PromisesSince
