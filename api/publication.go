package api

import "time"

// Publication is a namespace's pinset as the cluster publishes it under an IPNS name.
type Publication struct {
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"` // /ipns/KEY
	Created   time.Time `json:"created"`
	// RandomKey is absent if the key is derived from the cluster secret, so that anyone who has had a join
	// token can sign for the name.
	RandomKey bool `json:"random_key,omitempty"`

	Root     Cid       `json:"root,omitzero"`    // the current index; absent until the first is complete
	Sequence uint64    `json:"sequence"`         // of the IPNS record
	Updated  time.Time `json:"updated,omitzero"` // when the root last changed
	Pins     uint64    `json:"pins"`             // pins that the index lists
	Bytes    uint64    `json:"bytes"`            // their total size

	LastError string `json:"last_error,omitempty"` // why the publication is out of date; absent if it is not
}
