package dist

import (
	"io"
	"strings"
	"testing"

	chunker "github.com/ipfs/boxo/chunker"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs/importer"
)

func TestFilesHaveTheCIDsOfIPFSAdd(t *testing.T) {
	piece := randomText(1, chunkSize+1)
	for _, size := range []int64{0, 1, chunkSize, chunkSize + 1, linksPerNode * chunkSize, linksPerNode*chunkSize + 1} {
		content := func() io.Reader {
			var pieces []io.Reader
			for range linksPerNode {
				pieces = append(pieces, strings.NewReader(piece))
			}
			return io.LimitReader(io.MultiReader(pieces...), size)
		}
		want := must(importer.BuildDagFromReader(mdtest.Mock(), chunker.DefaultSplitter(content())))
		if got := must(chunk(content(), discard)); got.cid != want.Cid() || got.dagSize != must(want.Size()) || got.size != uint64(size) {
			t.Errorf("%d bytes: %s with %d bytes of blocks, want %s with %d", size, got.cid, got.dagSize, want.Cid(), must(want.Size()))
		}
	}
}
