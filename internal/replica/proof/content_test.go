package proof

import (
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// proveInShards returns the proof of a tree whose root is on peer 0, and whose blocks are on peers 1 and 2 in turn.
func proveInShards(t *testing.T) api.Proof {
	s := newStore()
	answer := func(n int, c api.Cid, mode api.PinMode, data []byte) []api.PeerProof {
		id, key := newKey(t, byte(n))
		signed, err := Sign(key, Statement{Cid: c, Mode: mode, Nonce: nonce}, []api.ProofBlock{{Cid: c, Data: data}})
		if err != nil {
			t.Fatal(err)
		}
		return []api.PeerProof{{Peer: id, Statement: signed}}
	}
	root := api.NewCid(s.tree(20, 20))
	blocks, err := Sample(t.Context(), root.Cid, api.ModeRecursive, nonce, s.read)
	if err != nil {
		t.Fatal(err)
	}
	p := api.Proof{Cid: root, Mode: api.ModeDirect, Nonce: nonce, Blocks: blocks[:1], Peers: answer(0, root, api.ModeDirect, blocks[0].Data),
		Content: &api.ContentProof{Mode: api.ModeRecursive}}
	for i, block := range blocks {
		p.Content.Blocks = append(p.Content.Blocks,
			api.HeldBlock{Cid: block.Cid, Data: block.Data, Peers: answer(1+i%2, InShard(block.Cid.Cid), api.ModeRecursive, block.Data)})
	}
	return p
}

func TestVerifyContent(t *testing.T) {
	incomplete := func(p api.Proven) bool { return p.Error != "" || p.Partly != "" }
	p := proveInShards(t)
	if proven, err := Verify(p); err != nil || len(proven) != 3 || slices.ContainsFunc(proven, incomplete) || proven[2].Cid != p.Cid {
		t.Fatalf("%+v, %v", proven, err)
	}
	for what, change := range map[string]func(*api.Proof, []api.HeldBlock){
		"no content":              func(p *api.Proof, _ []api.HeldBlock) { p.Content = nil },
		"less depth":              func(p *api.Proof, _ []api.HeldBlock) { p.Content.Mode = api.ModeDirect },
		"a mode of no pin":        func(p *api.Proof, _ []api.HeldBlock) { p.Content.Mode = "everything" },
		"a block less":            func(p *api.Proof, b []api.HeldBlock) { p.Content.Blocks = b[:len(b)-1] },
		"other data":              func(_ *api.Proof, b []api.HeldBlock) { b[2].Data = []byte("other") },
		"a block without holders": func(_ *api.Proof, b []api.HeldBlock) { b[2].Peers = nil },
		"a later failure":         func(_ *api.Proof, b []api.HeldBlock) { b[2].Peers[0].Statement = nil },
		"an earlier failure":      func(_ *api.Proof, b []api.HeldBlock) { b[0].Peers[0].Statement = nil },
		"another block's answer":  func(_ *api.Proof, b []api.HeldBlock) { b[2].Peers = b[0].Peers },
	} {
		p := proveInShards(t)
		change(&p, p.Content.Blocks)
		if proven, err := Verify(p); err == nil && !slices.ContainsFunc(proven, incomplete) {
			t.Errorf("a proof with %s passes: %+v", what, proven)
		}
	}
}
