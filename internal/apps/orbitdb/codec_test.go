package orbitdb

import (
	"bytes"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/orbitlog"
)

// The keys, signatures and CIDs in this file are those of the tests of github.com/orbitdb/orbitdb at
// 4.0.0-rc.0. A block with the expected CID has the bytes that OrbitDB wrote.
var (
	userA = orbitlog.WriterWithKeys("5f74f154ac4591ccf8a67f7edc98971759d684c07f53037ea0d361e2ba3f4683",
		"5c557f3ca56651e22e68ee770da8e7cc6f12d30081f60a3ca4b5f9f3a9a5f9df")
	userX = orbitlog.WriterWithKeys("dfe24b20dbcb02217cf0a487f1db3004397160091ba6539dfb8042e94568f47e",
		"8b0d3e5ee88edea5314eca1ae8d4f9e276bdc08ac163ba540dc312014b568e37")
)

// published returns the block with the given CID, after checking that got is that CID.
func (n *memoryNode) published(t *testing.T, got, want string) []byte {
	t.Helper()
	if got != want {
		t.Fatalf("the block has the CID %s, but OrbitDB's is %s", got, want)
	}
	return n.data(mustHash(want))
}

func TestPublishedManifests(t *testing.T) {
	n := newMemoryNode()
	fields := orbitlog.Map{"name": "database", "type": "keyvalue", "accessController": "test/default-access-controller"}
	plain := n.published(t, n.store().Put(fields), "zdpuAn26ookFToGNmpVHgEM71YMULiyS8mAs9UQtV1g6eEyRP")
	fields["meta"] = orbitlog.Map{"name": "database", "description": "more information about the database"}
	withMeta := n.published(t, n.store().Put(fields), "zdpuAyWPs4yAXS6W7CY4UM68pV2NCpzAJr98aMA4zS5XRq5ga")
	for _, data := range [][]byte{plain, withMeta} {
		m, err := decodeManifest(data)
		if again, _ := encoder.Marshal(m); err != nil || !bytes.Equal(again, plain) {
			t.Errorf("decoded %+v, %v", m, err)
		}
	}
}

func TestPublishedIdentities(t *testing.T) {
	n := newMemoryNode()
	a, err := decodeIdentity(n.published(t, n.store().Put(userA.Identity), "zdpuAyccZZfi9caz6LfoWkbAxfPvWAVevzcDe2mPG99WHnNK5"))
	if err != nil || !a.signaturesHold() || a.ID != "02e7247a4c155b63d182a23c70cb6fe8ba2e44bc9e9d62dc45d4c4167ccde95944" {
		t.Errorf("userA: %+v, %v", a, err)
	}
	x, err := decodeIdentity(orbitlog.Encode(userX.Identity))
	if err != nil || !x.signaturesHold() || x.PublicKey != "0342fa42a69135eade1e37ea520bc8ee9e240efd62cb0edf0516b21258b4eae656" ||
		x.Signatures.ID != "3044022068b4bc360d127e39164fbc3b5184f5bd79cc5976286f793d9b38d1f2818e0259022027b875dc8c73635b32db72177b9922038ec4b1eabc8f1fd0919806b0b2519419" ||
		x.Signatures.PublicKey != "30440220464cd4a6202dae2d2fb75b47afc7cceafa6b13c310efabbbdaaf38e67f74188b02201bbef8c97b741b4bb9e3e5362edfcd2eb6fe3b93f4e68e5870fcc345a850f366" {
		t.Errorf("userX: %+v, %v", x, err)
	}
	placeholder := orbitlog.Map{"id": "0x01234567890abcdefghijklmnopqrstuvwxyz", "publicKey": "<pubkey>", "type": "orbitdb",
		"signatures": orbitlog.Map{"id": "signature for <id>", "publicKey": "signature for <publicKey + idSignature>"}}
	data := n.published(t, n.store().Put(placeholder), "zdpuArx43BnXdDff5rjrGLYrxUomxNroc2uaocTgcWK76UfQT")
	id, err := decodeIdentity(data)
	if again, _ := encoder.Marshal(id); err != nil || id.signaturesHold() || !bytes.Equal(again, data) {
		t.Errorf("placeholder: %+v, %v", id, err)
	}
}

func TestPublishedEntries(t *testing.T) {
	n := newMemoryNode()
	check := func(got, want string) entry {
		t.Helper()
		data := n.published(t, got, want)
		e, err := decodeEntry(data)
		if again, _ := encoder.Marshal(e); err != nil || !e.signatureHolds() || !bytes.Equal(again, data) {
			t.Fatalf("%s: %+v, %v", want, e, err)
		}
		return e
	}
	log := func(address string, time int) *orbitlog.Log {
		return &orbitlog.Log{Store: n.store(), Address: address, Time: time}
	}
	hello := check(n.store().Put(log("A", -1).Entry(userA, "hello")), "zdpuAsKzwUEa8cz9pkJxxFMxLuP3cutA9PDGoLZytrg4RSVEa")
	if hello.Key != "038cc50a92f10c39f74394a1779dffb2c79ddc6b7d1bbef8c484bd4bbf8330c426" || hello.Signature !=
		"3045022100c19956e1e305a48e1dafd14969e3bc9b9fb64ac5cd00e36776826e26fd484cdf02205232e7566fae9c20e13164501f1e4b25b06d6a605bda0029e28ed06ec2d09384" {
		t.Errorf("key %s, signature %s", hello.Key, hello.Signature)
	}
	check(n.store().Put(log("A", -1).Entry(userA, "hello world")), "zdpuAmthfqpHRQjdSpKN5etr1GrreJb7QcU1Hshm6pERnzsxi")
	check(log("database-AAA", 0).Put(userA, 1, "record 1 on db 1"), "zdpuAwhx6xVpnMPUA7Q4JrvZsyoti5wZ18iDeFwBjPAwsRNof")
	check(log("keyvalue-AAA", 0).Put(userA, "key1", "value1"), "zdpuAwr2JfE9TNMoXwupvsssCzemc3g8MTKRfVTG7ZS5gH6md")

	chain := log("keyvalue-AAA", 0) // these entries have next and refs
	check(chain.Put(userA, "key1", "init"), "zdpuAnpWUWQFo7E7Q4fredrBdHWHTtSzMmo8CG7HRkWCu8Pbq")
	check(chain.Put(userA, "key2", true), "zdpuAwTM75uy1xbBJzHRHUeYTJR67rhHND1w6EpHVH6ThHdos")
	check(chain.Put(userA, "key3", "hello"), "zdpuAvYtscmvsQT7sgsJVsK7Gf7S3HweRJzs2D5TWBqz8wPGq")
	check(chain.Put(userA, "key4", "friend"), "zdpuAqAGnfa8eryZZm4z4UHcGQKZe4ACwoe1bwfq1AnJRwcPC")
	check(chain.Put(userA, "key5", "12345"), "zdpuAxHZs93Ys31jktM28GCwzrGP2vwuotr7MrSzLacGAS3dS")
	check(chain.Put(userA, "key6", "empty"), "zdpuAuGJ6UoncMuTjkknG4ySjxvAgkdMiRNecR6nDbLoPFDXX")
	check(chain.Put(userA, "key7", "friend33"), "zdpuAyi1oGLiYbH2UmRvXdGGC7z1vQYGE8oCvrfUvR5bGx6PN")
}

// FuzzDecoders checks that no block crashes a decoder, and that no change to signed fields passes verification.
func FuzzDecoders(f *testing.F) {
	n := newMemoryNode()
	log := n.store().Database("notes", "keyvalue", userA.ID)
	log.Fill(userA, 4)
	log.Put(userA, "write", []string{userX.ID})
	if _, err := n.build(f.Context(), index{}, log, log.Heads...); err != nil {
		f.Fatal(err)
	}
	signed := map[string]bool{}
	for _, data := range n.blocks {
		f.Add(data)
		if e, err := decodeEntry(data); err == nil {
			fields, _ := encoder.Marshal(e.signedFields)
			signed[string(fields)] = true
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = decodeManifest(data)
		_, _ = decodeWriters(data)
		_ = decoder.Unmarshal(data, new(index))
		linkTo(hash{}, data)
		if id, err := decodeIdentity(data); err == nil && id.signaturesHold() && id.PublicKey != userA.PublicKey {
			t.Errorf("a forged identity passes: %+v", id)
		}
		if node, err := decodeSetNode(data); err == nil && len(node.Children) != fanout && len(node.Links) == 0 {
			t.Errorf("an empty node passes: %+v", node)
		}
		if e, err := decodeEntry(data); err == nil {
			e.grants()
			if fields, _ := encoder.Marshal(e.signedFields); e.signatureHolds() && !signed[string(fields)] {
				t.Errorf("a forged entry passes: %+v", e)
			}
		}
	})
}
