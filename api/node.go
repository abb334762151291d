package api

import "strings"

// Mounts holds the FUSE mount points of a peer's IPFS node.
type Mounts struct {
	IPFS string `json:"IPFS"`
	IPNS string `json:"IPNS"`
	MFS  string `json:"MFS"`
}

// NodePin is a pre-existing pin: one in a peer's IPFS node that the cluster did not create.
type NodePin struct {
	Cid  Cid     `json:"cid"`
	Mode PinMode `json:"mode"`
	Name string  `json:"name"`
}

// Handover is the result of transferring pre-existing pins from an IPFS node to the cluster.
type Handover struct {
	Taken uint64 `json:"taken"`          // pins removed from the node because the cluster now keeps their content
	Left  uint64 `json:"left"`           // pins still owned by the node, because the cluster does not keep their content yet
	More  bool   `json:"more,omitempty"` // whether pins remain to be examined; if so, repeat the request
}

// Names of the bookkeeping pins that a peer creates in an external IPFS node. They are not user content.
const (
	NoteAdded = "holdfast: being added"   // protects the blocks of an add in progress
	NoteOwner = "holdfast: node of peer " // followed by the owning peer's ID and the repository ID
)

// IsNote reports whether name is the name of a bookkeeping pin.
func IsNote(name string) bool { return name == NoteAdded || strings.HasPrefix(name, NoteOwner) }
