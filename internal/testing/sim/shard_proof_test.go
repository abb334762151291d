package sim

import (
	"context"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
)

// A customer's proof of a pin in shards covers its content, and names a holder of a sampled block that is lost.
func TestProofCoversShards(t *testing.T) {
	for name, code := range map[string]api.Erasure{"replicas": "", "a code": "2+2"} {
		t.Run(name, func(t *testing.T) {
			withCodedFile(t, "a", code, nil, func(ctx context.Context, f shardedFile) {
				nonce := "of the auditor"
				prove := func() (api.Proof, []api.Proven) {
					report, err := f.users.Prove(ctx, api.Challenge{Cid: f.pin.Cid, Nonce: nonce})
					f.must(err)
					proven, err := proof.Verify(report)
					f.must(err)
					return report, proven
				}
				report, proven := prove()
				if report.Content == nil || len(report.Content.Blocks) < 3 ||
					slices.ContainsFunc(proven, func(p api.Proven) bool { return p.Error != "" || p.Partly != "" || p.Cid != f.pin.Cid }) {
					t.Fatalf("the proof of an intact pin: %+v", proven)
				}
				report.Content = nil // as an earlier release reads it
				if roots, err := proof.Verify(report); err != nil || len(roots) != len(f.pin.Allocations) || roots[0].Error != "" || roots[0].Partly == "" {
					t.Errorf("the proof of the root: %+v, %v", roots, err)
				}
				var lost *Peer
				for try := 0; lost == nil && try < 50; try++ { // only the leader may have the blocks of one sample
					nonce += "."
					report, _ = prove()
					for _, block := range report.Content.Blocks {
						for _, p := range f.Peers() {
							holds := slices.ContainsFunc(block.Peers, func(one api.PeerProof) bool { return one.Peer == p.ID })
							if holds && p != f.Leader() && (lost == nil || f.pin.AllocatedTo(lost.ID)) {
								lost = p
							}
						}
					}
				}
				if lost == nil {
					t.Fatal("no sample reaches a follower")
				}
				lost.Crash(0)
				_, proven = prove()
				if i := slices.IndexFunc(proven, func(p api.Proven) bool { return p.Peer == lost.ID }); i < 0 ||
					slices.ContainsFunc(proven, func(p api.Proven) bool { return (p.Error != "") != (p.Peer == lost.ID) }) {
					t.Errorf("the proof without %s: %+v", lost.Name, proven)
				}
			})
		})
	}
}
