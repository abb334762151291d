package orbitlog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-ipld-prime"
	"github.com/ipld/go-ipld-prime/codec/dagcbor"
	"github.com/ipld/go-ipld-prime/fluent"
	cidlink "github.com/ipld/go-ipld-prime/linking/cid"
	"github.com/ipld/go-ipld-prime/node/basicnode"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/multiformats/go-multibase"
	"github.com/multiformats/go-multihash"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Map is a dag-cbor map. Its values are Maps, CIDs, strings, lists of strings, bytes, numbers or booleans.
type Map = map[string]any

func node(value any) ipld.Node {
	switch value := value.(type) {
	case cid.Cid:
		return basicnode.NewLink(cidlink.Link{Cid: value})
	case Map:
		return fluent.MustBuildMap(basicnode.Prototype.Map, int64(len(value)), func(m fluent.MapAssembler) {
			for key, item := range value {
				m.AssembleEntry(key).AssignNode(node(item))
			}
		})
	}
	return fluent.MustReflect(basicnode.Prototype.Any, value)
}

// Encode returns the dag-cbor of a Map or of one of its values.
func Encode(value any) []byte { return must(ipld.Encode(node(value), dagcbor.Encode)) }

// Store receives the blocks that are written.
type Store func(blocks.Block)

// Put stores a value and returns its CID as OrbitDB writes it.
func (s Store) Put(value any) string {
	data := Encode(value)
	c := cid.NewCidV1(cid.DagCBOR, must(multihash.Sum(data, multihash.SHA2_256, -1)))
	s(must(blocks.NewBlockWithCid(data, c)))
	return must(c.StringOfBase(multibase.Base58BTC))
}

// Database stores a manifest whose access controller lists the given identity IDs, and returns its log.
func (s Store) Database(name, kind string, writers ...string) *Log {
	return s.ControlledBy(name, kind, "/ipfs/"+s.Put(Map{"type": "ipfs", "write": writers}))
}

// ControlledBy stores a manifest with the given address of an access controller, and returns its log.
func (s Store) ControlledBy(name, kind, controller string) *Log {
	return &Log{Store: s, Address: "/orbitdb/" + s.Put(Map{"name": name, "type": kind, "accessController": controller})}
}

// Writer is an identity of the type publickey.
type Writer struct {
	ID, PublicKey string
	Identity      Map
	key           crypto.PrivKey
}

// NewWriter returns a writer whose keys are derived from name.
func NewWriter(name string) Writer {
	id, signing := sha256.Sum256([]byte("id "+name)), sha256.Sum256([]byte("signing "+name))
	return WriterWithKeys(hex.EncodeToString(id[:]), hex.EncodeToString(signing[:]))
}

// WriterWithKeys returns the writer with the given private keys, in hex.
func WriterWithKeys(idKey, signingKey string) Writer {
	load := func(text string) (crypto.PrivKey, string) {
		key := must(crypto.UnmarshalSecp256k1PrivateKey(must(hex.DecodeString(text))))
		return key, hex.EncodeToString(must(key.GetPublic().Raw()))
	}
	owner, id := load(idKey)
	key, public := load(signingKey)
	ofID := sign(key, []byte(id))
	return Writer{ID: id, PublicKey: public, key: key, Identity: Map{"id": id, "type": "publickey", "publicKey": public,
		"signatures": Map{"id": ofID, "publicKey": sign(owner, []byte(public+ofID))}}}
}

func sign(key crypto.PrivKey, message []byte) string {
	return hex.EncodeToString(must(key.Sign(message)))
}

// Log is one writer's copy of a log. Copy the value to fork it.
type Log struct {
	Store   Store
	Address string
	Heads   []string
	Time    int

	recent []string // the latest entries, newest first
}

// Entry returns the signed entry that would follow the heads. It stores only the identity.
func (l *Log) Entry(w Writer, payload any) Map {
	e := Map{"id": l.Address, "payload": payload, "next": l.Heads, "refs": l.recent[min(1, len(l.recent)):], "v": 2,
		"clock": Map{"id": w.PublicKey, "time": l.Time + 1}}
	maps.Copy(e, Map{"sig": sign(w.key, Encode(e)), "key": w.PublicKey, "identity": l.Store.Put(w.Identity)})
	return e
}

// Add stores an entry as the only head, and returns its CID.
func (l *Log) Add(entry Map) string {
	const referenced = 17
	head := l.Store.Put(entry)
	l.Heads, l.Time, l.recent = []string{head}, l.Time+1, slices.Concat([]string{head}, l.recent[:min(referenced-1, len(l.recent))])
	return head
}

// Put appends a PUT operation, and returns its CID.
func (l *Log) Put(w Writer, key, value any) string {
	return l.Add(l.Entry(w, Map{"op": "PUT", "key": key, "value": value}))
}

// Fill appends n operations with distinct keys, and returns the last CID.
func (l *Log) Fill(w Writer, n int) (head string) {
	for range n {
		head = l.Put(w, fmt.Sprint("key ", l.Time), fmt.Sprint("value ", l.Time))
	}
	return head
}

// Restore reads what a new client needs to open a database from its heads: the manifest, an access
// controller of the type ipfs, and the entries with their identities. It returns the entries' CIDs.
func Restore(address string, heads []string, read func(cid.Cid) []byte) map[string]bool {
	load := func(text string) ipld.Node { return must(ipld.Decode(read(cid.MustParse(text)), dagcbor.Decode)) }
	field := func(n ipld.Node, name string) string { return must(must(n.LookupByString(name)).AsString()) }
	load(field(load(address[len("/orbitdb/"):]), "accessController")[len("/ipfs/"):])
	entries := map[string]bool{}
	for queue := slices.Clone(heads); len(queue) > 0; queue = queue[1:] {
		if entries[queue[0]] {
			continue
		}
		entries[queue[0]] = true
		e := load(queue[0])
		load(field(e, "identity"))
		for next := must(e.LookupByString("next")).ListIterator(); !next.Done(); {
			_, item, err := next.Next()
			queue = append(queue, must(must(item, err).AsString()))
		}
	}
	return entries
}
