package remote

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// hangs dials a server that reads everything and never responds.
func hangs(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, far) }() // until the client closes
	return near, nil
}

// A hung node is detected within seconds.
func TestNodeHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, err := New(Config{URL: "http://node"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		n.transport.next.DialContext = hangs
		start := time.Now()
		err = n.checkHealth(t.Context())
		if took := time.Since(start); !errors.Is(err, api.ErrNodeAway) || api.CodeOf(err) != api.CodeUnavailable || took > healthTimeout {
			t.Errorf("after %s: %v", took, err)
		}
		if _, err := n.RepoID(t.Context()); !errors.Is(err, api.ErrNodeAway) {
			t.Errorf("its repository is told: %v", err)
		}
	})
}

// The node's errors and timeouts map to pin failure reasons.
func TestReasons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := newClient(Config{URL: "http://node"})
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]api.PinReason{
			"write x: no space left on device":                     api.ReasonDiskFull,
			"block in storage has different hash than requested":   api.ReasonBadBlock,
			"ipld: could not find bafy":                            api.ReasonNoProviders,
			"no decoder registered for multicodec code 144 (0x90)": api.ReasonUndecodable,
			"something else": api.ReasonInternal,
		} {
			if reason := api.ReasonOf(c.classify(t.Context(), "pin/add", errors.New(text))); reason != want {
				t.Errorf("%s: the reason is %q, want %q", text, reason, want)
			}
		}
		c.transport.next.DialContext = hangs
		if err := c.quickCall(t.Context(), "pin/ls", nil, nil, nil); api.ReasonOf(err) != api.ReasonTimeout {
			t.Errorf("without an answer the reason is %q: %v", api.ReasonOf(err), err)
		}
	})
}
