package catalog

import (
	"slices"
	"time"
)

// Kind describes all alerts of one name.
type Kind struct {
	Name    string
	Summary string // a short clause, in which PEER stands for the peer's name
	Meaning string // for the manual, in Markdown
	Remedy  string // applies unless an alert has a more specific one; commands are in single quotes
	Guide   string // link to further steps, relative to docs/operations; optional

	Critical    bool // the cluster's health is critical rather than degraded
	Notice      bool // its cause may be intended, so the cluster stays healthy
	StopsWrites bool // the peer is not ready
	Leader      bool // it concerns the cluster, so the leader raises it and the next leader continues it
	Scanned     bool // a new leader raises it only after a scan of the pinset or a failed attempt
	// Intermittent alerts also vanish while their cause lasts, so seeing one go does not end it.
	Intermittent bool
}

const (
	// ReportDelay is the time in which every peer reports to a new leader or is marked down.
	ReportDelay = 10 * time.Second
	// ScanDelay is the time in which a new leader raises the Scanned alerts.
	ScanDelay = 90 * time.Second
)

// EndDelay returns how long an alert must be absent to end without proof that its cause is gone.
func (k Kind) EndDelay() time.Duration {
	if k.Scanned {
		return ScanDelay
	}
	return ReportDelay
}

// All returns every kind, in the order of the manual.
func All() []Kind { return slices.Clone(kinds) }

// Of returns the kind with the given name, or a generic one for a name that only a newer peer knows.
func Of(name string) Kind {
	for i := range kinds {
		if kinds[i].Name == name {
			return kinds[i]
		}
	}
	return Kind{Name: name, Summary: "PEER has the alert " + name, Remedy: "See docs/operations/monitoring.md."}
}
