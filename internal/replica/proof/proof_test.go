package proof

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multicodec"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// store holds blocks and counts their reads.
type store struct {
	blocks map[cid.Cid][]byte
	reads  map[cid.Cid]int
}

func newStore() *store { return &store{blocks: map[cid.Cid][]byte{}, reads: map[cid.Cid]int{}} }

func (s *store) put(codec multicodec.Code, data []byte) cid.Cid {
	hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	c := cid.NewCidV1(uint64(codec), hash)
	s.blocks[c] = data
	return c
}

// link stores a DAG-JSON block with links.
func (s *store) link(to ...cid.Cid) cid.Cid {
	var links []string
	for _, c := range to {
		links = append(links, fmt.Sprintf(`{"/":%q}`, c))
	}
	return s.put(multicodec.DagJson, []byte("["+strings.Join(links, ",")+"]"))
}

// tree stores a three-level DAG.
func (s *store) tree(branches, leaves int) (root cid.Cid) {
	var links []cid.Cid
	for b := range branches {
		var ends []cid.Cid
		for l := range leaves {
			ends = append(ends, s.put(multicodec.Raw, fmt.Appendf(nil, "leaf %d of %d", l, b)))
		}
		links = append(links, s.link(ends...))
	}
	return s.link(links...)
}

var errMissing = errors.New("it is not there")

func (s *store) read(_ context.Context, c cid.Cid) ([]byte, error) {
	data, ok := s.blocks[c]
	if !ok {
		return nil, errMissing
	}
	s.reads[c]++
	return data, nil
}

// newKey derives a key from n.
func newKey(t testing.TB, n byte) (peer.ID, crypto.PrivKey) {
	t.Helper()
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{n}, ed25519.SeedSize)))
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return id, key
}

const nonce = "nobody knew this"

// prove returns two peers' proof of a tree.
func prove(t testing.TB) api.Proof {
	t.Helper()
	s := newStore()
	p := api.Proof{Cid: api.NewCid(s.tree(20, 20)), Mode: api.ModeRecursive, Nonce: nonce}
	var err error
	if p.Blocks, err = Sample(t.Context(), p.Cid.Cid, p.Mode, nonce, s.read); err != nil {
		t.Fatal(err)
	}
	for n := range byte(2) {
		id, key := newKey(t, n)
		signed, err := Sign(key, Statement{Cid: p.Cid, Mode: p.Mode, Nonce: nonce, At: time.Unix(7, 0).UTC(), Blocks: 421}, p.Blocks)
		if err != nil {
			t.Fatal(err)
		}
		p.Peers = append(p.Peers, api.PeerProof{Peer: id, PeerName: fmt.Sprint("peer", n), Statement: signed})
	}
	return p
}

// A proof verifies offline, also after a JSON round trip.
func TestVerify(t *testing.T) {
	text, err := json.Marshal(prove(t))
	if err != nil {
		t.Fatal(err)
	}
	var p api.Proof
	if err := json.Unmarshal(text, &p); err != nil {
		t.Fatal(err)
	}
	proven, err := Verify(p)
	if err != nil || len(proven) != 2 {
		t.Fatalf("%+v, %v", proven, err)
	}
	for i, one := range proven {
		if one.Error != "" || one.Peer != p.Peers[i].Peer || one.At == nil || !one.At.Equal(time.Unix(7, 0)) || one.Blocks != 421 {
			t.Errorf("%+v", one)
		}
	}
}

// No modification of a proof makes a false claim verify.
func TestForged(t *testing.T) {
	other := newStore()
	for what, change := range map[string]func(*api.Proof){
		"another nonce":        func(p *api.Proof) { p.Nonce = "nobody knew that" },
		"a short nonce":        func(p *api.Proof) { p.Nonce = "1" },
		"another content":      func(p *api.Proof) { p.Cid = api.NewCid(other.tree(2, 2)) },
		"no content":           func(p *api.Proof) { p.Cid = api.Cid{} },
		"a block less":         func(p *api.Proof) { p.Blocks = p.Blocks[1:] },
		"a block with a hole":  func(p *api.Proof) { p.Blocks[2].Data = append([]byte{0}, p.Blocks[2].Data...) },
		"a block without name": func(p *api.Proof) { p.Blocks[2].Cid = api.Cid{} },
		"one peer for two":     func(p *api.Proof) { p.Peers[1] = p.Peers[0]; p.Peers[1].PeerName = "another" },
		"a mode of no pin":     func(p *api.Proof) { p.Mode = "everything" },
	} {
		p := prove(t)
		change(&p)
		if proven, err := Verify(p); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("%s: %+v, %v", what, proven, err)
		}
	}
	for what, change := range map[string]func(p *api.Proof){
		"another's statement": func(p *api.Proof) { p.Peers[0].Statement = p.Peers[1].Statement },
		"no statement":        func(p *api.Proof) { p.Peers[0].Statement = nil },
		"a bit of it":         func(p *api.Proof) { p.Peers[0].Statement[len(p.Peers[0].Statement)/2] ^= 1 },
		"the mode":            func(p *api.Proof) { p.Mode = api.ModeDirect },
		"what others have read": func(p *api.Proof) {
			_, key := newKey(t, 0)
			p.Peers[0].Statement, _ = Sign(key, Statement{Cid: p.Cid, Mode: p.Mode, Nonce: nonce}, p.Blocks[:1])
		},
	} {
		p := prove(t)
		change(&p)
		if proven, err := Verify(p); err != nil || proven[0].Error == "" || proven[0].At != nil {
			t.Errorf("%s: %+v, %v", what, proven, err)
		}
	}
}

// A proof that covers only part of the DAG says so.
func TestPartialCoverage(t *testing.T) {
	s := newStore()
	tree := s.tree(3, 3)
	foreign := s.put(multicodec.EthBlock, []byte("nobody here can read its links"))
	for what, test := range map[string]struct {
		root   cid.Cid
		mode   api.PinMode
		partly bool
	}{
		"all":                    {tree, api.ModeRecursive, false},
		"the root alone":         {tree, api.ModeDirect, true},
		"a codec without links":  {s.put(multicodec.Json, []byte("{}")), api.ModeRecursive, false},
		"what cannot be checked": {s.link(foreign), api.ModeRecursive, true},
	} {
		p := api.Proof{Cid: api.NewCid(test.root), Mode: test.mode, Nonce: nonce}
		var err error
		if p.Blocks, err = Sample(t.Context(), test.root, test.mode, nonce, s.read); err != nil {
			t.Fatal(err)
		}
		id, key := newKey(t, 1)
		signed, err := Sign(key, Statement{Cid: p.Cid, Mode: p.Mode, Nonce: nonce, At: time.Unix(7, 0)}, p.Blocks)
		if err != nil {
			t.Fatal(err)
		}
		p.Peers = []api.PeerProof{{Peer: id, Statement: signed}}
		proven, err := Verify(p)
		if err != nil || proven[0].Error != "" || (proven[0].Partly != "") != test.partly {
			t.Errorf("%s: %+v, %v", what, proven, err)
		}
	}
}

// Any block can be sampled, so missing blocks are detected.
func TestSampleCoversAllBlocks(t *testing.T) {
	s := newStore()
	root := s.tree(5, 5)
	for n := range 200 {
		if _, err := Sample(t.Context(), root, api.ModeRecursive, fmt.Sprint("nonce ", n), s.read); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.reads) != len(s.blocks) {
		t.Errorf("%d of %d blocks were ever chosen", len(s.reads), len(s.blocks))
	}
	lost := 0
	for c := range s.blocks {
		if c.Type() == cid.Raw && lost < 5 {
			delete(s.blocks, c)
			lost++
		}
	}
	found := 0
	for n := range 100 {
		if _, err := Sample(t.Context(), root, api.ModeRecursive, fmt.Sprint("nonce ", n), s.read); errors.Is(err, errMissing) {
			found++
		}
	}
	if found < 40 || found > 80 { // 1 - 0.8^4 is 59 %
		t.Errorf("missing a fifth of the leaves was detected %d times of 100", found)
	}
}

// Verification is fast, even for a crafted proof.
func TestVerifyIsBounded(t *testing.T) {
	s := newStore()
	slow := s.put(multicodec.DagJson, []byte("["+strings.Repeat("[],", maxLinkedBlockSize/3)+"0]"))
	p := api.Proof{Cid: api.NewCid(slow), Mode: api.ModeRecursive, Nonce: nonce, Blocks: []api.ProofBlock{{Cid: api.NewCid(slow), Data: s.blocks[slow]}}}
	if _, err := Verify(p); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "limit for a block with links") {
		t.Errorf("a block that takes long: %v", err)
	}
	large := s.put(multicodec.Raw, make([]byte, 2*maxLinkedBlockSize))
	p.Cid, p.Blocks = api.NewCid(large), []api.ProofBlock{{Cid: api.NewCid(large), Data: s.blocks[large]}}
	for n := range maxHashedBytes/(2*maxLinkedBlockSize) + 1 {
		p.Peers = append(p.Peers, api.PeerProof{Peer: peer.ID(fmt.Sprint("peer ", n))})
	}
	if _, err := Verify(p); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "lists 1025 peers") {
		t.Errorf("a thousand peers: %v", err)
	}
	p.Peers = p.Peers[1:]
	if proven, err := Verify(p); err != nil || len(proven) != 1024 {
		t.Errorf("%d peers, %v", len(proven), err)
	}
}

// A sample has a bounded size for any content.
func TestSampleIsBounded(t *testing.T) {
	chain, large := newStore(), newStore()
	end := chain.put(multicodec.Raw, []byte("end"))
	for range 1000 {
		end = chain.link(end)
	}
	var links []cid.Cid
	for n := range byte(64) {
		links = append(links, large.link(large.put(multicodec.Raw, bytes.Repeat([]byte{n}, 5<<20))))
	}
	for what, test := range map[string]struct {
		s           *store
		root        cid.Cid
		mode        api.PinMode
		blocks, min int
	}{
		"a chain":        {chain, end, api.ModeRecursive, maxDepth, maxDepth},
		"large blocks":   {large, large.link(links...), api.ModeRecursive, 6, 5},
		"a direct pin":   {chain, end, api.ModeDirect, 1, 1},
		"a block alone":  {large, large.put(multicodec.Raw, []byte("x")), api.ModeRecursive, 1, 1},
		"what is no DAG": {large, large.put(multicodec.DagPb, []byte("x")), api.ModeRecursive, 1, 1},
	} {
		blocks, err := Sample(t.Context(), test.root, test.mode, nonce, test.s.read)
		if err != nil || len(blocks) > test.blocks || len(blocks) < test.min {
			t.Errorf("%s: %d blocks, %v", what, len(blocks), err)
		}
	}
	within, err := multihash.Sum([]byte("hello"), multihash.IDENTITY, -1)
	if err != nil {
		t.Fatal(err)
	}
	if blocks, err := Sample(t.Context(), cid.NewCidV1(cid.Raw, within), api.ModeRecursive, nonce, newStore().read); err != nil || string(blocks[0].Data) != "hello" {
		t.Errorf("a block within its CID: %+v, %v", blocks, err)
	}
}

// RandomStart reaches every block of a DAG that is deeper than a sample.
func TestRandomStart(t *testing.T) {
	s := newStore()
	end := s.put(multicodec.Raw, []byte("end"))
	for range 2 * maxDepth {
		end = s.link(end)
	}
	asked := store{blocks: s.blocks, reads: map[cid.Cid]int{}}
	for range 1000 {
		from, err := RandomStart(t.Context(), end, s.read)
		if err != nil || !from.Defined() {
			t.Fatal(from, err)
		}
		if _, err := Sample(t.Context(), from, api.ModeRecursive, nonce, asked.read); err != nil {
			t.Fatal(err)
		}
	}
	if len(asked.reads) != len(s.blocks) {
		t.Errorf("%d of %d blocks were ever sampled", len(asked.reads), len(s.blocks))
	}
	if from, err := RandomStart(t.Context(), s.tree(3, 3), s.read); err != nil || from.Defined() {
		t.Errorf("a sample comes to the end of a tree, and it is asked from %s on, %v", from, err)
	}
}

// Proofs are untrusted input.
func FuzzVerify(f *testing.F) {
	text, err := json.Marshal(prove(f))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, text []byte) {
		var p api.Proof
		if json.Unmarshal(text, &p) != nil {
			return
		}
		if proven, err := Verify(p); err == nil && len(proven) != len(p.Peers) {
			t.Errorf("%d peers, %d answers", len(p.Peers), len(proven))
		}
	})
}

// A sample stays within a pin's depth limit, and the proof states the limit.
func TestDepthLimited(t *testing.T) {
	s := newStore()
	root := s.link(s.tree(5, 5), s.tree(3, 9)) // four levels
	for mode, want := range map[api.PinMode]int{api.ModeDirect: 1, "recursive-1": 2, "recursive-2": 3, "recursive-3": 4, "recursive-9": 4, api.ModeRecursive: 4} {
		deepest := 0
		for n := range 20 {
			nonce := fmt.Sprintf("a nonce nobody knew %d", n)
			blocks, err := Sample(t.Context(), root, mode, nonce, s.read)
			if err != nil {
				t.Fatal(err)
			}
			levels := map[cid.Cid]int{root: 1}
			for _, block := range blocks {
				level := levels[block.Cid.Cid]
				deepest = max(deepest, level)
				links, _, _ := dag.Decode(block.Cid.Cid, block.Data)
				for _, link := range links {
					levels[link] = level + 1
				}
			}
			id, key := newKey(t, 1)
			p := api.Proof{Cid: api.NewCid(root), Mode: mode, Nonce: nonce, Blocks: blocks}
			signed, err := Sign(key, Statement{Cid: p.Cid, Mode: mode, Nonce: nonce}, blocks)
			if err != nil {
				t.Fatal(err)
			}
			p.Peers = []api.PeerProof{{Peer: id, Statement: signed}}
			if proven, err := Verify(p); err != nil || proven[0].Error != "" || (proven[0].Partly == "") != (mode == api.ModeRecursive) {
				t.Errorf("%s: %+v, %v", mode, proven, err)
			}
		}
		if deepest != want {
			t.Errorf("%s: sampled %d levels, want %d", mode, deepest, want)
		}
	}
}
