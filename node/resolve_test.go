package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/core/commands/cmdutils"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
)

// Every path that Kubo accepts parses to the same path here, or to a CID if it has no further segments.
func TestPathsMeanWhatTheyMeanToKubo(t *testing.T) {
	read := 0
	for _, name := range apitest.Names() {
		theirs, err := cmdutils.PathOrCidPath(name.Text)
		if err != nil {
			continue
		}
		read++
		id, ours, err := api.ParsePath(name.Text)
		if id.Defined() {
			ours = api.Path("/ipfs/" + id.String())
		}
		want := theirs.Segments()
		if root, immutable := theirs.(path.ImmutablePath); immutable {
			want[1] = root.RootCid().String()
			if len(want) == 2 {
				want[0] = "ipfs"
			}
		}
		if got := strings.Split(string(ours), "/")[1:]; err != nil || !slices.Equal(got, want) {
			t.Errorf("%.100q: %.100q, %v, and Kubo reads %.100q", name.Text, got, err, want)
		}
	}
	if read < 20 {
		t.Errorf("Kubo reads only %d of them", read)
	}
}
