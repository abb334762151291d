package alerts

import (
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxSubject is the length at which the subjects of recorded events are cut.
const maxSubject = 1024

// Key identifies an alert from its start to its end.
type Key struct {
	Name    string
	Peer    peer.ID // empty for the leader's alerts, so that they continue under the next leader
	Subject string
}

// KeyOf returns the key of an alert.
func KeyOf(a api.Alert) Key {
	if api.RaisedByLeader(a.Name) {
		a.Peer = ""
	}
	if len(a.Subject) > maxSubject {
		a.Subject = strings.ToValidUTF8(a.Subject[:maxSubject], "") + "…"
	}
	return Key{Name: a.Name, Peer: a.Peer, Subject: a.Subject}
}

// Recorded returns the alerts among the pinset's ongoing events, which a leader has started and not
// ended: their keys in the order of the events, and the event of each.
func Recorded(ongoing []api.Event) (keys []Key, events map[Key]api.Event) {
	events = map[Key]api.Event{}
	for _, event := range ongoing {
		if event.Alert != "" {
			key := Key{Name: event.Alert, Peer: event.Peer, Subject: event.Subject}
			keys, events[key] = append(keys, key), event
		}
	}
	return keys, events
}
