package api

// Name is an IPNS name whose key is in the IPFS node of one peer.
type Name struct {
	Key  string `json:"key"`            // name of the key, as 'ipfs key list' shows it
	Name Path   `json:"name"`           // the IPNS name, as /ipns/…
	Path Path   `json:"path,omitempty"` // what the name points to; absent if the peer has no valid record
}

// NameUpdate points an IPNS name to a CID.
type NameUpdate struct {
	Cid Cid // the new target; if undefined, the record is not changed
	// Previous is the Path of the Name that the caller last read. If the name points elsewhere by now,
	// the update fails with CodeConflict.
	Previous Path
	// Name, if set, is the IPNS name that the key must have. A peer without that key fails with
	// CodeNotFound and changes nothing. Set it if requests can reach several peers.
	Name Path
}
