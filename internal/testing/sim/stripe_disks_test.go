package sim

import (
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
)

func rawCid(hash multihash.Multihash) cid.Cid { return cid.NewCidV1(cid.Raw, hash) }

// codedCopies finds the stripes on the peers' disks without asking the cluster. For each of their blocks it returns
// the number of copies that would survive as many failures.
func codedCopies(peers []*Peer) map[cid.Cid]int {
	heads, manifests := map[cid.Cid]stripe.Head{}, map[cid.Cid]manifest.Manifest{}
	for _, p := range peers {
		for c, data := range p.Disk.Blocks() {
			if head, err := stripe.DecodeHead(data); err == nil {
				heads[head.Manifests[0]] = head
			} else if m, err := manifest.Decode(data); err == nil {
				manifests[cid.NewCidV1(cid.DagCBOR, c.Hash())] = m
			}
		}
	}
	copies := map[cid.Cid]int{}
	for _, head := range heads {
		complete, holders := map[cid.Cid]bool{}, map[*Peer]bool{}
		for _, c := range head.Manifests {
			for _, p := range peers {
				if m, known := manifests[c]; known && p.Disk.Has(c) && p.hasAll(m) {
					complete[c], holders[p] = true, true
				}
			}
		}
		for _, c := range head.Manifests {
			for _, entry := range manifests[c].Blocks {
				key := rawCid(entry.Hash)
				copies[key] = max(copies[key], min(len(complete), len(holders))-head.Erasure.Data()+1)
			}
		}
	}
	return copies
}

func (p *Peer) hasAll(m manifest.Manifest) bool {
	return !slices.ContainsFunc(m.Blocks, func(entry manifest.Entry) bool { return !p.Disk.Has(rawCid(entry.Hash)) })
}
