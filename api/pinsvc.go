package api

import (
	"hash/fnv"
	"strings"
	"time"
)

// ServiceStatus is the overall status of a pin in the Pinning Service API.
type ServiceStatus string

// The statuses defined by the Pinning Service API specification.
const (
	ServiceQueued  ServiceStatus = "queued"
	ServicePinning ServiceStatus = "pinning"
	ServicePinned  ServiceStatus = "pinned"
	ServiceFailed  ServiceStatus = "failed"
)

// ServiceStatuses lists all values of ServiceStatus.
var ServiceStatuses = []ServiceStatus{ServiceQueued, ServicePinning, ServicePinned, ServiceFailed}

// ServiceStatusOf summarizes the statuses of a pin's holders. The result is pinned once the pin is
// stored (see Pin.StoredAt), and failed only if all holders have failed. A replica that failed a
// storage proof counts as pinning: it may be the last one, and clients delete failed pins.
func ServiceStatusOf(pin Pin, info GlobalPinInfo) ServiceStatus {
	var have, working, waiting, broken, silent int
	for _, p := range info.PeerMap {
		switch p.Status {
		case StatusRemote:
		case StatusPinned:
			if p.Trusted() == StatusPinned {
				have++
			} else {
				working++
			}
		case StatusPinning:
			working++
		case StatusPinError:
			broken++
		case StatusClusterError:
			silent++
		default: // queued, or not yet known to the peer
			waiting++
		}
	}
	need := pin.StoredAt(info)
	if pin.ReplicationFactorMin <= 0 { // allocated to every peer: every peer that responds must have it
		need = max(need, have+working+waiting+broken)
	}
	if s := info.Sharding; s != nil && s.State == ShardsStored && s.Erasure != "" && pin.ReplicationFactorMin > 0 && need <= s.Erasure.Copies() {
		need = min(need, 2) // missing shards are rebuilt, and the content survives another failure meanwhile
	}
	switch {
	case have >= need:
		return ServicePinned
	case working > 0 || have > 0:
		return ServicePinning
	case waiting > 0 || silent > 0 || broken == 0:
		return ServiceQueued
	}
	return ServiceFailed
}

// Requested returns when the pin was requested, in microsecond precision. Pinning Service clients
// paginate with before=<created time of the last result>, which would skip pins with equal times.
// So if Timestamp is a whole second, as after an import, a fraction is derived from the CID.
func (p Pin) Requested() time.Time {
	at := p.Timestamp.UTC().Truncate(time.Microsecond)
	if at.Nanosecond() > 0 {
		return at
	}
	sum := fnv.New64a()
	_, _ = sum.Write(p.Cid.Bytes()) // cannot fail
	return at.Add(time.Duration(sum.Sum64() % uint64(time.Second))).Truncate(time.Microsecond)
}

// NameMatch is a strategy for matching pin names.
type NameMatch string

// The matching strategies of the Pinning Service API.
const (
	MatchExact    NameMatch = "exact"
	MatchIExact   NameMatch = "iexact" // case-insensitive
	MatchPartial  NameMatch = "partial"
	MatchIPartial NameMatch = "ipartial"
)

// PinSearch is a Pinning Service API query for the most recent pins that meet its conditions.
type PinSearch struct {
	Cids          []Cid             // empty selects all
	Name          string            // empty selects all
	Match         NameMatch         // how Name is compared
	Meta          map[string]string // each key must have exactly this value
	Before, After time.Time         // bounds on Pin.Requested; zero means unbounded
	Statuses      []ServiceStatus   // the pin must have one of these
	Limit         int
}

// FoundPins is the result of a PinSearch.
type FoundPins struct {
	Pins  []FoundPin // most recent first
	Count int        // total number of matches; if that is unknown, a number above len(Pins)
}

// FoundPin is a pin and its status.
type FoundPin struct {
	Pin    Pin
	Status GlobalPinInfo
	Claim  string // key of the claim that Pin describes; see ClaimID
}

// Selects reports whether pin meets the time, metadata and name conditions. The caller checks Cids
// and Statuses.
func (q PinSearch) Selects(pin Pin) bool {
	at := pin.Requested()
	if (!q.Before.IsZero() && !at.Before(q.Before)) || (!q.After.IsZero() && !at.After(q.After)) {
		return false
	}
	for key, value := range q.Meta {
		if has, ok := pin.Metadata[key]; !ok || has != value {
			return false
		}
	}
	if q.Name == "" {
		return true
	}
	switch q.Match {
	case MatchIExact:
		return strings.EqualFold(pin.Name, q.Name)
	case MatchPartial:
		return strings.Contains(pin.Name, q.Name)
	case MatchIPartial:
		return strings.Contains(strings.ToLower(pin.Name), strings.ToLower(q.Name))
	}
	return pin.Name == q.Name
}
