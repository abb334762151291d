package api

import "time"

// ZoneLoss says what would happen if all peers of one failure domain failed, in addition to those that are down.
type ZoneLoss struct {
	// Zone is the domain as TAG=VALUE, after the domains that contain it: "zone=a", or "region=eu,zone=a". The value
	// is empty for the peers that lack the tag.
	Zone   string `json:"zone"`
	Peers  int    `json:"peers"`  // members in it
	Voters int    `json:"voters"` // voters among them
	// Expendable reports that writes would continue and that every pin would stay readable.
	Expendable bool `json:"expendable"`
	// WritesContinue reports that the other zones have a quorum, and enough peers for the default minimum of replicas.
	WritesContinue bool `json:"writes_continue"`
	// UnreadablePins counts the pins that are readable now and would not be, including the trash and MFS roots.
	// It is absent until the leader has counted them with the peers that are up now.
	UnreadablePins *uint64   `json:"unreadable_pins,omitempty"`
	CountedAt      time.Time `json:"counted_at,omitzero"` // when that count began; later writes may be missing from it
	Remedy         string    `json:"remedy,omitempty"`    // why the zone is not expendable, and what to do
}
