package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// SecretStatus describes the cluster secret, without revealing it.
type SecretStatus struct {
	Rotations int          `json:"rotations"`        // how often the secret has been replaced
	Rotated   time.Time    `json:"rotated,omitzero"` // when it was last replaced
	Peers     []PeerSecret `json:"peers"`            // the members, by name
	// DerivedKeys lists the namespaces whose published pinset has a key that derives from the first secret.
	// A rotation does not replace it.
	DerivedKeys []string `json:"derived_keys,omitempty"`
}

// PeerSecret is what a member last reported about its keys.
type PeerSecret struct {
	Peer     peer.ID `json:"peer,omitempty"`      // its ID
	Name     string  `json:"name"`                // its name
	Up       bool    `json:"up"`                  // it is reporting to the leader
	Current  bool    `json:"current"`             // it has stored the current secret
	SwarmKey string  `json:"swarm_key,omitempty"` // fingerprint of the swarm.key that its embedded IPFS node uses, if any
}
