package adder

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
)

// entryStore holds the entries of all directories of an add. On disk, those of each directory are in the
// order of its HAMT.
type entryStore struct {
	spill
	lists []*entryList // by number
}

// entryList is one directory's part of an entryStore. The zero value is empty.
type entryList struct {
	number           uint64
	links            map[string]link // nil if they are on disk
	count, linkBytes int
}

const entryKeyBytes = 32

// key has a digest in place of the name, because a table keeps the first and last key of each file in memory.
func (l *entryList) key(name string) []byte {
	digest := sha256.Sum256([]byte(name))
	key := binary.BigEndian.AppendUint64(make([]byte, 0, entryKeyBytes), l.number)
	return append(binary.BigEndian.AppendUint64(key, dagbuild.NameHash(name)), digest[:16]...)
}

// reserve takes the memory for an entry.
func (s *entryStore) reserve(name string) error {
	return s.grow(bytesPerEntry+len(name), func() {
		for _, list := range s.lists {
			for name, l := range list.links {
				s.write(list, name, l)
			}
			list.links = nil
		}
	})
}

func (s *entryStore) has(in *entryList, name string) (found bool) {
	if s.table == nil || in.count == 0 {
		_, found = in.links[name]
	} else {
		_, found = s.table.Find(in.key(name))
	}
	return found
}

// add adds an entry with a new name.
func (s *entryStore) add(to *entryList, name string, l link) {
	if to.count == 0 {
		to.number, s.lists = uint64(len(s.lists)), append(s.lists, to)
	}
	to.count, to.linkBytes = to.count+1, to.linkBytes+len(name)+l.Cid.ByteLen()
	switch {
	case s.table != nil:
		s.write(to, name, l)
	case to.links == nil:
		to.links = map[string]link{name: l}
	default:
		to.links[name] = l
	}
}

func (s *entryStore) write(to *entryList, name string, l link) {
	value := append(binary.AppendUvarint(nil, l.Size), l.Cid.KeyString()...)
	s.table.Insert(to.key(name), append(value, name...))
}

// all yields the entries of a list. An error ends the sequence.
func (s *entryStore) all(of *entryList) iter.Seq2[dagbuild.Entry, error] {
	return func(yield func(dagbuild.Entry, error) bool) {
		for name, l := range of.links {
			if !yield(dagbuild.Entry{Name: name, Link: l}, nil) {
				return
			}
		}
		if s.table == nil || of.count == 0 {
			return
		}
		for _, value := range s.table.Scan(binary.BigEndian.AppendUint64(nil, of.number), binary.BigEndian.AppendUint64(nil, of.number+1)) {
			size, n := binary.Uvarint(value)
			length, c, err := cid.CidFromBytes(value[n:])
			if !yield(dagbuild.Entry{Name: string(value[n+length:]), Link: link{Cid: c, Size: size}}, err) || err != nil {
				return
			}
		}
		if err := s.table.Err(); err != nil {
			yield(dagbuild.Entry{}, err)
		}
	}
}

// build turns a list into a directory. The list cannot be used afterwards.
func (s *entryStore) build(b dagbuild.Builder, list *entryList, stat dagbuild.Stat) (link, error) {
	if s.table != nil {
		if b.NeedsHAMT(list.count, list.linkBytes) {
			return b.HAMT(s.all(list), stat)
		}
		need := list.count*bytesPerEntry + list.linkBytes
		if err := s.memory.acquire(need); err != nil {
			return link{}, err
		}
		defer s.memory.release(need)
	}
	entries := make([]dagbuild.Entry, 0, list.count)
	for entry, err := range s.all(list) {
		if err != nil {
			return link{}, err
		}
		entries = append(entries, entry)
	}
	list.links = nil
	return b.Directory(entries, stat)
}
