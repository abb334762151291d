package remote

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Config configures the connection to an external node.
type Config struct {
	// URL is the address of the node's RPC API without /api/v0: http://host:5001, https://…, or
	// unix:///path/to/socket.
	URL string
	// Authorization is user:password, a token, or one of Kubo's forms bearer:TOKEN, basic:user:password
	// and basic:BASE64. It is empty if the node needs no credentials.
	Authorization string
	// Owner is the cluster peer that uses the node.
	Owner peer.ID
	// Origins lists the CORS origins allowed to use the RPC handler; "*" allows all.
	Origins []string
	// Elsewhere returns a reader of other peers' blocks, used when the node cannot reach their nodes.
	// It is called once per fetch, and may be nil.
	Elsewhere func() contract.Reading
	// Current returns nil if the peer's pinset is up to date. Otherwise the peer may not have seen the
	// pins of finished adds, so their temporary pins stay (INV-KEPT). It may be nil.
	Current func(ctx context.Context) error
	// AfterGC, if set, is called at the end of each GC run, also of one that failed.
	AfterGC func()
	// A fetch that receives no block for StallTimeout is restarted, and fails after StallLimit
	// consecutive stalls. The defaults are 20s and 3.
	StallTimeout time.Duration
	StallLimit   int
	// LeaseLinger is how long Lease and HoldOff still delay this peer's GC after release. The default is 10s.
	LeaseLinger time.Duration
	// HoldFor is how long the temporary pins of a finished add stay, to give the add's own pin time to
	// arrive. The default is one hour.
	HoldFor time.Duration
	// LookEvery is the interval of health checks. The default is 2s.
	LookEvery time.Duration
	// SurveyEvery is the interval of checks that the node still has the cluster's pins. It grows with
	// the number of pins. The default is 3 minutes.
	SurveyEvery time.Duration
	// Denied is the content that the RPC and WebUI handlers refuse to read. It may be nil.
	Denied *denylist.Lists
}

func (c Config) withDefaults() Config {
	c.StallTimeout = cmp.Or(c.StallTimeout, 20*time.Second)
	c.StallLimit = cmp.Or(c.StallLimit, 3)
	c.LeaseLinger = cmp.Or(c.LeaseLinger, 10*time.Second)
	c.HoldFor = cmp.Or(c.HoldFor, time.Hour)
	c.LookEvery = cmp.Or(c.LookEvery, 2*time.Second)
	c.SurveyEvery = cmp.Or(c.SurveyEvery, 3*time.Minute)
	return c
}

func parseURL(text string) (*url.URL, error) {
	at, err := url.Parse(text)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "invalid IPFS node address: %w", err)
	}
	web := (at.Scheme == "http" || at.Scheme == "https") && at.Host != ""
	if !web && (at.Scheme != "unix" || at.Path == "") {
		return nil, api.Errorf(api.CodeInvalid,
			"invalid IPFS node address %q; use for example http://127.0.0.1:5001 or unix:///run/ipfs.sock", text)
	}
	if at.User != nil {
		return nil, api.Errorf(api.CodeInvalid,
			"the IPFS node address must not contain credentials, because it is shown to others; set ipfs.node_auth instead")
	}
	return at, nil
}

// String returns "the IPFS node at URL", for use in error messages.
func (c Config) String() string { return fmt.Sprintf("the IPFS node at %s", c.URL) }
