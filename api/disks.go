package api

import "github.com/libp2p/go-libp2p/core/peer"

// DiskState is the state of a directory in which a peer stores blocks.
type DiskState string

// The states of a disk. Later releases may add more.
const (
	DiskOK       DiskState = "ok"        // in use
	DiskOpening  DiskState = "opening"   // its files are being listed or indexed
	DiskReadOnly DiskState = "read_only" // it is read, but cannot be written
	DiskUnlisted DiskState = "unlisted"  // no longer in ipfs.disks: it is read, but gets no new blocks
	DiskRetiring DiskState = "retiring"  // its blocks are being moved to the other disks
	DiskRetired  DiskState = "retired"   // not in use; it can be taken out
	DiskMissing  DiskState = "missing"   // the directory or its marker file is absent, as when the disk is not mounted
	DiskFailed   DiskState = "failed"    // it returns errors or does not respond
	DiskRefused  DiskState = "refused"   // it belongs to another peer or holds other files
)

// Usable reports whether the blocks on a disk in this state can be read.
func (s DiskState) Usable() bool {
	return s == DiskOK || s == DiskReadOnly || s == DiskUnlisted || s == DiskRetiring
}

// Disk describes a directory in which a peer stores blocks. Its sizes are 0 unless it is usable.
type Disk struct {
	Path        string    `json:"path"`
	Repository  bool      `json:"repository"` // the IPFS repository's own directory, beside the block database
	State       DiskState `json:"state"`
	Detail      string    `json:"detail,omitempty"`       // the cause of the state
	PackBytes   uint64    `json:"pack_bytes"`             // size of the peer's pack files in it
	FreeBytes   uint64    `json:"free_bytes"`             // of its file system
	TotalBytes  uint64    `json:"total_bytes"`            // of its file system
	RetireBytes uint64    `json:"retire_bytes,omitempty"` // pack_bytes when its retirement began
}

// UsedBytes returns how much of the disk's file system is in use.
func (d Disk) UsedBytes() uint64 { return d.TotalBytes - min(d.TotalBytes, d.FreeBytes) }

// MovedBytes returns how much of RetireBytes has left a retiring disk.
func (d Disk) MovedBytes() uint64 { return d.RetireBytes - min(d.RetireBytes, d.PackBytes) }

// PeerDisks lists the disks of one peer, or says why they are unknown.
type PeerDisks struct {
	Peer     peer.ID `json:"peer"`
	PeerName string  `json:"peername"`
	Disks    []Disk  `json:"disks"` // empty for an external IPFS node
	Error    string  `json:"error,omitempty"`
}

// DiskRequest lists disks, or with Retire or Use changes one first.
type DiskRequest struct {
	Peer   peer.ID `json:"peer,omitempty"` // required for a change; a list without it covers all peers
	Path   string  `json:"path,omitempty"`
	Retire bool    `json:"retire,omitempty"` // move the disk's blocks to the other disks and stop using it
	Force  bool    `json:"force,omitempty"`  // with Retire: move nothing, and fetch its blocks from other peers
	Use    bool    `json:"use,omitempty"`    // take a replaced or retired disk into use, or cancel a retirement
}

// Validate returns an error with CodeInvalid if the fields contradict each other.
func (r DiskRequest) Validate() error {
	switch {
	case r.Retire && r.Use, r.Force && !r.Retire:
		return Errorf(CodeInvalid, "a disk is either retired, possibly by force, or taken into use")
	case (r.Retire || r.Use) && r.Path == "":
		return Errorf(CodeInvalid, "the path of the disk is missing; 'cluster-ctl disks ls' lists the paths")
	}
	return nil
}
