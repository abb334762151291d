package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// BundleRequest selects the contents of a debug bundle.
type BundleRequest struct {
	Peers []peer.ID // empty means all
	// Profile is how long each peer records its CPU, mutex and block profiles, up to MaxProfile. 0 omits them.
	Profile time.Duration
}

// The usual and the largest value of BundleRequest.Profile.
const (
	DefaultProfile = 5 * time.Second
	MaxProfile     = time.Minute
)

// BundleManifestFile is the file of a debug bundle that holds its BundleManifest.
const BundleManifestFile = "manifest.json"

// BundleManifest lists what a debug bundle has and lacks.
type BundleManifest struct {
	Time      time.Time    `json:"time"`      // when the collection began
	Collector peer.ID      `json:"collector"` // the peer that made the bundle
	Cluster   BundlePart   `json:"cluster"`   // that peer's view of the cluster
	Peers     []BundlePart `json:"peers"`     // ordered by name
}

// BundlePart is a directory of a debug bundle.
type BundlePart struct {
	Peer      peer.ID           `json:"peer,omitempty"`
	PeerName  string            `json:"peername,omitempty"`
	Directory string            `json:"directory"`
	Files     []string          `json:"files"`
	Missing   map[string]string `json:"missing,omitempty"` // the reason, by file name
	Error     string            `json:"error,omitempty"`   // why the peer sent no further files
}

// BundleFile is one file of a debug bundle, as peers exchange it.
type BundleFile struct {
	Name  string
	Data  []byte
	Error string // why there is no data
}
