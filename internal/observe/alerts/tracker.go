package alerts

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// NodeStartDelay is how long an IPFS node may be starting or stopping before its alert starts.
const NodeStartDelay = 10 * time.Second

// Absence describes an alert that has started and is no longer raised.
type Absence struct {
	Key
	Since time.Time // when it was first missed
	Seen  bool      // this Tracker saw it raised before that
}

// Evidence is what the user of a Tracker knows about the cause of an absent alert.
type Evidence int

// The kinds of evidence.
const (
	NoEvidence Evidence = iota // the alert ends after its kind's EndDelay
	Resolved                   // it ends now
	Hidden                     // its absence means nothing, so the delay starts again
)

// Changes is the result of one Update.
type Changes struct {
	Started     []api.Alert
	Ended       []Absence
	Unconfirmed []Absence // neither raised nor ended
}

// Tracker decides when alerts start and end. It keeps only timers: its user stores which alerts are open,
// and gets a change again until it has stored it. The zero value is ready for use by one goroutine.
type Tracker struct {
	raised map[Key]time.Time // the alerts of the last update, and when each appeared
	absent map[Key]Absence
}

// Update compares the alerts that are raised now with those that are open, keeping the order of each.
// It calls evidence, which may be nil, for every open alert that is not raised.
func (t *Tracker) Update(raised []api.Alert, open []Key, evidence func(Absence) Evidence) Changes {
	now, before := time.Now(), *t
	*t = Tracker{raised: map[Key]time.Time{}, absent: map[Key]Absence{}}
	started := make(map[Key]bool, len(open))
	for _, key := range open {
		started[key] = true
	}
	var out Changes
	for _, alert := range raised {
		key := KeyOf(alert)
		since, seen := before.raised[key]
		if !seen {
			since = now
		}
		t.raised[key] = since
		if !started[key] && (alert.Cause != api.CauseNodeNotOpen || now.Sub(since) >= NodeStartDelay) {
			out.Started, started[key] = append(out.Started, alert), true
		}
	}
	for _, key := range open {
		if _, still := t.raised[key]; still {
			continue
		}
		gone, known := before.absence(key, now), NoEvidence
		if evidence != nil {
			known = evidence(gone)
		}
		if known == Hidden {
			gone.Since = now
		}
		t.absent[key] = gone
		if known == Resolved || now.Sub(gone.Since) >= catalog.Of(key.Name).EndDelay() {
			out.Ended = append(out.Ended, gone)
		} else {
			out.Unconfirmed = append(out.Unconfirmed, gone)
		}
	}
	return out
}

// absence continues the absence of an alert, or begins it at now.
func (t *Tracker) absence(key Key, now time.Time) Absence {
	if gone, known := t.absent[key]; known {
		return gone
	}
	_, seen := t.raised[key]
	return Absence{Key: key, Since: now, Seen: seen}
}
