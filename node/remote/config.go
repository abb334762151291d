package remote

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Config says where the node is, and for whom it keeps blocks.
type Config struct {
	// URL is that of the node's RPC API without /api/v0: http://host:5001, https://…, or
	// unix:///path/of/socket.
	URL string
	// Authorization is user:password, a token, or one of Kubo's forms bearer:TOKEN,
	// basic:user:password and basic:BASE64; "": the node asks for none.
	Authorization string
	// Owner is the peer of the cluster whose blocks the node keeps.
	Owner peer.ID
	// Origins are web pages that may use the RPC handler; "*" is all of them.
	Origins []string
	// Elsewhere returns a way to read blocks of the other peers, for a node that does not
	// reach theirs. It is called for each fetch, and may be nil.
	Elsewhere func() contract.Reading
	// Current returns nil when the peer has come to the pins of earlier adds. Until it does, what
	// adds wrote stays pinned by itself (INV-KEPT). It may be nil.
	Current func(ctx context.Context) error
	// StallTimeout is how long a fetch may get no block before it is begun again, and after
	// StallLimit times without any it is given up; 0: 20 s and 3.
	StallTimeout time.Duration
	StallLimit   int
	// LeaseLinger is how long an ended lease still holds off a collection of this peer's;
	// 0: 10 s.
	LeaseLinger time.Duration
	// HoldFor is how long what an add wrote stays pinned by itself, for the add's own pin
	// to come; 0: an hour.
	HoldFor time.Duration
	// LookEvery is how often the node is asked how it is; 0: 2 s.
	LookEvery time.Duration
	// SurveyEvery is how often it is looked whether the node still has the cluster's pins;
	// 0: 3 minutes. With many pins it is less often.
	SurveyEvery time.Duration
}

func (c Config) withDefaults() Config {
	setDefault(&c.StallTimeout, 20*time.Second)
	setDefault(&c.StallLimit, 3)
	setDefault(&c.LeaseLinger, 10*time.Second)
	setDefault(&c.HoldFor, time.Hour)
	setDefault(&c.LookEvery, 2*time.Second)
	setDefault(&c.SurveyEvery, 3*time.Minute)
	return c
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// parseURL checks where the node is.
func parseURL(text string) (*url.URL, error) {
	at, err := url.Parse(text)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the address of the IPFS node: %w", err)
	}
	web := (at.Scheme == "http" || at.Scheme == "https") && at.Host != ""
	if !web && (at.Scheme != "unix" || at.Path == "") {
		return nil, api.Errorf(api.CodeInvalid, "%q is no address of an IPFS node such as http://127.0.0.1:5001 or unix:///run/ipfs.sock", text)
	}
	if at.User != nil {
		return nil, api.Errorf(api.CodeInvalid, "the address of the IPFS node has credentials in it, where others can read them; set ipfs.node_auth")
	}
	return at, nil
}

// String names the node in messages.
func (c Config) String() string { return fmt.Sprintf("the IPFS node at %s", c.URL) }
