package node

import (
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
)

func TestPrivatePeerSaysWhyItFindsNoProvider(t *testing.T) {
	if got := new(Node).findingOf(cid.Undef); !strings.Contains(got, "private") || !strings.Contains(got, "ipfs.admit") {
		t.Errorf("got %q", got)
	}
}
