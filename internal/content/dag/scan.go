package dag

import (
	"bytes"

	"github.com/ipfs/go-cid"
	"github.com/ipld/go-ipld-prime/datamodel"
	prime "github.com/ipld/go-ipld-prime/multicodec"
	basicnode "github.com/ipld/go-ipld-prime/node/basic"
	"github.com/multiformats/go-multicodec"
)

// The memory of the parts of a decoded go-ipld-prime node, in bytes. TestMeasureCoversTheHeap checks them.
const (
	valueMemory      = 56  // any value, with its place in a list or a map
	mapMemory        = 64  // more for a map
	firstEntryMemory = 288 // a Go map allocates eight slots at once
	entryMemory      = 32
	laterEntryMemory = 112 // more for each entry after those eight
)

func isJSON(codec uint64) bool { return codec == cid.DagJSON || codec == uint64(multicodec.Json) }

// scannable reports whether the decoder of a codec passes on each value as it reads it.
func scannable(codec uint64) bool {
	return isJSON(codec) || codec == cid.DagCBOR || codec == uint64(multicodec.Cbor)
}

// scanner is a NodeAssembler that keeps only the links. The node that it does not build can take 200 times
// the size of its block.
type scanner struct {
	checkKeys bool // the JSON decoders leave it to the assembler to refuse a repeated key
	links     []cid.Cid
	shape     Shape
	announced int64 // items that collections have announced and that have not arrived yet
}

// scan decodes data with a scannable codec. After an error, the result covers what preceded it.
func scan(codec uint64, data []byte) (*scanner, error) {
	s := &scanner{checkKeys: isJSON(codec)}
	decode, err := prime.LookupDecoder(codec)
	if err == nil {
		err = decode(s, bytes.NewReader(data))
	}
	s.shape.Memory += s.announced * laterEntryMemory
	return s, err
}

// value counts a value with a payload of size bytes.
func (s *scanner) value(size int) error {
	s.shape.Memory += valueMemory + int64(size+size/4)
	s.shape.Stored += 1 + int64(size)
	s.announced = max(0, s.announced-1)
	return nil
}

func (s *scanner) collection(sizeHint int64) error {
	err := s.value(0)
	s.announced += max(0, sizeHint)
	return err
}

func (s *scanner) BeginMap(sizeHint int64) (datamodel.MapAssembler, error) {
	s.shape.Memory += mapMemory
	return &mapScanner{scanner: s}, s.collection(sizeHint)
}

func (s *scanner) BeginList(sizeHint int64) (datamodel.ListAssembler, error) {
	return s, s.collection(sizeHint)
}

func (s *scanner) AssignLink(link datamodel.Link) (err error) {
	if s.links, err = appendLink(s.links, link); err != nil {
		return err
	}
	return s.value(len(link.Binary()))
}

func (s *scanner) AssignNull() error                            { return s.value(0) }
func (s *scanner) AssignBool(bool) error                        { return s.value(0) }
func (s *scanner) AssignInt(int64) error                        { return s.value(0) }
func (s *scanner) AssignFloat(float64) error                    { return s.value(0) }
func (s *scanner) AssignString(v string) error                  { return s.value(len(v)) }
func (s *scanner) AssignBytes(v []byte) error                   { return s.value(len(v)) }
func (s *scanner) AssignNode(datamodel.Node) error              { return s.value(0) } // an integer over 63 bits
func (s *scanner) AssembleValue() datamodel.NodeAssembler       { return s }
func (s *scanner) Finish() error                                { return nil }
func (s *scanner) Prototype() datamodel.NodePrototype           { return basicnode.Prototype.Any }
func (s *scanner) ValuePrototype(int64) datamodel.NodePrototype { return basicnode.Prototype.Any }

// mapScanner is the MapAssembler of a scanner.
type mapScanner struct {
	*scanner
	entries int
	keys    map[string]struct{}
}

func (m *mapScanner) AssembleEntry(key string) (datamodel.NodeAssembler, error) {
	m.shape.Memory += entryMemory + int64(len(key)+len(key)/4)
	m.shape.Stored += 1 + int64(len(key))
	if m.entries++; m.entries == 1 {
		m.shape.Memory += firstEntryMemory
	} else if m.entries > 8 {
		m.shape.Memory += laterEntryMemory
	}
	if m.checkKeys {
		if _, repeated := m.keys[key]; repeated {
			return nil, datamodel.ErrRepeatedMapKey{Key: basicnode.NewString(key)}
		}
		if m.keys == nil {
			m.keys = map[string]struct{}{}
		}
		m.keys[key] = struct{}{}
	}
	return m.scanner, nil
}

func (m *mapScanner) AssembleKey() datamodel.NodeAssembler          { return m.scanner }
func (m *mapScanner) KeyPrototype() datamodel.NodePrototype         { return basicnode.Prototype.String }
func (m *mapScanner) ValuePrototype(string) datamodel.NodePrototype { return basicnode.Prototype.Any }
