//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// Peers of the last release and of this tree share two zones. Adds to the other zone, where one holder may copy from
// the other, and reads along a path work with each release in each role.
func TestReleaseMixedZones(t *testing.T) {
	t.Parallel()
	older := releaseProgram(t, configRelease, "cluster-service")
	for name, programs := range map[string][2]string{"older leader": {older, ""}, "newer leader": {"", older}} {
		t.Run(name, func(t *testing.T) {
			zone := func(name string) map[string]string { return map[string]string{"CLUSTER_TAGS": "zone=" + name} }
			c := newClusterOf(t, programs[0], 1, zone("a"))
			join := func(program, in string) *testPeer {
				c.program = program
				p := c.join(fmt.Sprint("peer", len(c.peers)), zone(in))
				p.waitReady(startTime)
				return p
			}
			near := []*testPeer{c.peers[0], join(programs[1], "a")}
			farOld, far, farToo := join(older, "b"), join("", "b"), join("", "b")
			c.waitHealthy()
			added := uint64(0)
			for _, through := range near {
				for _, holders := range [][2]*testPeer{{farOld, far}, {far, farOld}, {far, farToo}} {
					for _, size := range []int{4 << 10, 3 << 20} {
						added++
						checkFarAdd(t, through, holders, numberedContent(added, size))
					}
				}
			}
			checkFarAdd(t, far, [2]*testPeer{farToo, near[1]}, numberedContent(0, 4<<10))
			c.noPanic()
		})
	}
}

// checkFarAdd adds a directory with one file. Both holders must have every block when that is acknowledged, and the
// adding peer must read the file from them.
func checkFarAdd(t *testing.T, through *testPeer, holders [2]*testPeer, content []byte) {
	t.Helper()
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatalf("%d bytes through %s to %s and %s: %v", len(content), through.name, holders[0].name, holders[1].name, err)
		}
	}
	tree, params := fileTree{dir: t.TempDir()}, api.NewAddParams()
	must(os.Mkdir(filepath.Join(tree.dir, "dir"), 0o700))
	must(os.WriteFile(filepath.Join(tree.dir, "dir", "file"), content, 0o600))
	params.ReplicationFactorMin, params.ReplicationFactorMax, params.UserAllocations = 2, 2, []peer.ID{holders[0].id, holders[1].id}
	var root api.Cid
	must(through.rest.AddPaths(t.Context(), client.Files{Paths: []string{tree.dir}, Recursive: true}, params,
		func(out api.AddedOutput) error { root = out.Cid; return nil }))
	var stored [2]map[string]bool
	for i, holder := range holders {
		local, err := holder.localRefs(t.Context())
		must(err)
		stored[i] = multihashes(t, local)
	}
	blocks, err := holders[0].refs(t.Context(), root.String())
	must(err)
	for block := range multihashes(t, blocks) {
		for i, holder := range holders {
			if !stored[i][block] {
				must(fmt.Errorf("%s lacks the block with the hash %x", holder.name, block))
			}
		}
	}
	must(tree.compareURL(t.Context(), through.gateway(root.String(), "dir/file"), "dir/file"))
	_, err = through.rest.Status(t.Context(), root, false)
	must(err)
}
