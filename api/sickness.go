package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Causes of the sick alert.
const (
	CauseSickDisk     AlertCause = "disk"      // a write to one of the peer's disks does not finish
	CauseSickSlowDisk AlertCause = "slow_disk" // every write to one of them takes seconds
	CauseSickLinks    AlertCause = "links"     // the peer's connections lose many packets
	CauseSickLag      AlertCause = "lag"       // the peer has stopped applying the Raft log
)

// Sickness is the leader's verdict that a running peer works much worse than the others. Such a peer keeps its
// copies, and gets work only if no other peer can do it.
type Sickness struct {
	Cause  AlertCause `json:"cause"`  // disk, slow_disk, links or lag
	Detail string     `json:"detail"` // what was measured; for a disk, with its path
	Since  time.Time  `json:"since"`  // when the peer was found sick, by the leader's clock
}

// Vitals are a peer's measurements of its disks and connections. They are zero while it notices nothing unusual.
type Vitals struct {
	DiskWait    time.Duration `json:",omitempty" codec:",omitempty"` // age of the oldest unfinished write
	DiskPath    string        `json:",omitempty" codec:",omitempty"` // the directory of that write
	DiskSlowest time.Duration `json:",omitempty" codec:",omitempty"` // duration of the slowest recent write that finished
	SlowWrite   time.Duration `json:",omitempty" codec:",omitempty"` // the fastest of a long series of slow writes
	SlowPath    string        `json:",omitempty" codec:",omitempty"` // the directory of that series
	Links       []LinkLoss    `json:",omitempty" codec:",omitempty"` // ordered by peer
	Relayed     []peer.ID     `json:",omitempty" codec:",omitempty"` // members that it reaches only through another
}

// LinkLoss is the share of the recent packets to a peer that were lost.
type LinkLoss struct {
	Peer    peer.ID `json:",omitempty"`
	Percent int
}
