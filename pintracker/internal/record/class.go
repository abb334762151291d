package record

import "github.com/holdfast-ipfs/holdfast/api"

// Class identifies the queue in which a record waits. The values are stored and must never be reused.
type Class uint8

// The queue classes.
const (
	Idle       Class = iota // not queued
	Unpin                   // unpins, which have their own goroutine
	Fresh                   // recent pins not yet tried, and pins that a user asked to retry
	Backlog                 // older pins not yet tried, such as those moved to a new peer
	Retry                   // failed recently
	Dead                    // failed many times; retried slowly, forever
	High                    // untried, high priority
	Low                     // untried, low priority
	ClassCount              // number of classes
)

// rank is a pin's priority or, at normal priority, whether it is recent. It selects the queue of
// the first attempt. The values are stored and must never be reused.
type rank uint8

const (
	rankOld rank = iota
	rankYoung
	rankHigh
	rankLow
	rankCount
)

var classOfRank = [rankCount]Class{rankOld: Backlog, rankYoung: Fresh, rankHigh: High, rankLow: Low}

// rankOf returns the rank for the pin's priority. was is its previous rank, from its age or its
// earlier priority. A namespace cannot rank its pins above those of others: high priority gives them a
// second lane among the fresh ones.
func rankOf(pin api.Pin, was rank) rank {
	switch {
	case pin.Priority == api.PriorityHigh && pin.Namespace != "":
		return rankYoung
	case pin.Priority == api.PriorityHigh:
		return rankHigh
	case pin.Priority == api.PriorityLow:
		return rankLow
	case was == rankHigh || was == rankLow:
		return rankYoung // a user has just reset the priority to normal
	}
	return was
}

// aged returns the rank once the pin no longer counts as young.
func (r rank) aged() rank {
	if r == rankYoung {
		return rankOld
	}
	return r
}
