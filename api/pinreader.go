package api

import (
	"bytes"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
)

// PinReader reads many pins from JSON. Those that are written as listings and exports
// write them it reads several times as fast as encoding/json, all others through that:
// the results are the same. It remembers the texts of peers, of which a list has a
// handful, and is for one goroutine at a time.
type PinReader struct {
	peers map[string]peer.ID
}

// Read reads one pin, as UnmarshalJSON does.
func (r *PinReader) Read(data []byte, pin *Pin) error {
	if r.ReadPlain(data, pin) {
		return nil
	}
	return pin.UnmarshalJSON(data)
}

// ReadPlain reads a pin of which nothing needs a second look: there is no key but those
// of this version, each once, no escape, no space between the parts, and no depth but those
// of the modes. Of anything else it is false, and the pin is to be thrown away.
func (r *PinReader) ReadPlain(data []byte, pin *Pin) bool {
	_, plain := r.readPlain(data, pin)
	return plain
}

// readPlain is ReadPlain, and has a bit for each of plainFields that was there.
func (r *PinReader) readPlain(data []byte, pin *Pin) (seen uint32, plain bool) {
	*pin = Pin{}
	in := plainJSON{data}
	if !in.skip('{') {
		return 0, false
	}
	for next := 0; ; {
		key, ok := in.text()
		field := plainFieldOf(key, next)
		if !ok || field < 0 || seen&(1<<field) != 0 || !in.skip(':') || !plainFields[field].read(r, &in, pin) {
			return 0, false
		}
		seen |= 1 << field
		if next = field + 1; in.skip(',') {
			continue
		}
		if !in.skip('}') || len(in.rest) > 0 {
			return 0, false
		}
		pin.complete(seen&(1<<plainDepth) != 0)
		return seen, true
	}
}

// complete fills in what old exports leave out. deep says that MaxDepth was given.
func (p *Pin) complete(deep bool) {
	if p.Type == "" {
		p.Type = TypeData
	}
	if p.Mode == "" || p.Mode == ModeRecursive && p.MaxDepth > 0 {
		p.Mode = ModeRecursive
		if mode, err := ModeOfDepth(p.MaxDepth); deep && err == nil {
			p.Mode = mode
		}
	}
	p.MaxDepth = p.Mode.MaxDepth()
}

// plainField reads the value of a key.
type plainField struct {
	key  string
	read func(*PinReader, *plainJSON, *Pin) bool
}

// Places among plainFields.
const (
	plainDepth = 0
	plainMode  = 1
)

// plainFields are the keys in the order in which pins are written, but for the first two:
// the one behind the last is most likely the next. An option that is not here is read all the same, slowly.
var plainFields = []plainField{
	{"max_depth", func(_ *PinReader, in *plainJSON, p *Pin) bool {
		return in.integer(&p.MaxDepth) && (p.MaxDepth == -1 || p.MaxDepth == 0)
	}},
	{"mode", func(_ *PinReader, in *plainJSON, p *Pin) bool {
		return readPlainText(in, &p.Mode, ModeRecursive, ModeDirect) && p.Mode != ""
	}},
	{"replication_factor_min", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.integer(&p.ReplicationFactorMin) }},
	{"replication_factor_max", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.integer(&p.ReplicationFactorMax) }},
	{"name", func(_ *PinReader, in *plainJSON, p *Pin) bool { return readPlainText(in, &p.Name) }},
	{"shard_size", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.unsigned(&p.ShardSize) }},
	{"user_allocations", func(r *PinReader, in *plainJSON, p *Pin) bool { return r.readPeers(in, &p.UserAllocations) }},
	{"expire_at", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.time(&p.ExpireAt) }},
	{"metadata", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.texts(&p.Metadata) }},
	{"pin_update", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.cid(&p.PinUpdate) }},
	{"origins", func(_ *PinReader, in *plainJSON, _ *Pin) bool { return in.null() || in.skip('[') && in.skip(']') }},
	{"cid", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.cid(&p.Cid) }},
	{"type", func(_ *PinReader, in *plainJSON, p *Pin) bool { return readPlainText(in, &p.Type, TypeData) }},
	{"allocations", func(r *PinReader, in *plainJSON, p *Pin) bool { return r.readPeers(in, &p.Allocations) }},
	{"reference", func(_ *PinReader, in *plainJSON, _ *Pin) bool { return in.null() }},
	{"timestamp", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.time(&p.Timestamp) }},
	{"revision", func(_ *PinReader, in *plainJSON, p *Pin) bool { return in.unsigned(&p.Revision) }},
}

// plainFieldOf is the place of a key among plainFields, where likely is looked at first;
// -1: it has none.
func plainFieldOf(key []byte, likely int) int {
	for range plainFields {
		if likely %= len(plainFields); plainFields[likely].key == string(key) {
			return likely
		}
		likely++
	}
	return -1
}

// readPlainText reads a text. Those that are likely take no memory of their own.
func readPlainText[T ~string](in *plainJSON, to *T, likely ...T) bool {
	text, ok := in.text()
	for _, known := range likely {
		if string(known) == string(text) {
			*to = known
			return ok
		}
	}
	*to = T(text)
	return ok
}

// readPeers reads a list of peer IDs.
func (r *PinReader) readPeers(in *plainJSON, to *[]peer.ID) bool {
	if in.null() {
		return true
	}
	if !in.skip('[') {
		return false
	}
	if *to = []peer.ID{}; in.skip(']') {
		return true
	}
	for {
		text, ok := in.text()
		id, known := r.peers[string(text)]
		if !ok {
			return false
		}
		if !known {
			var err error
			if id, err = DecodePeer(string(text)); err != nil {
				return false
			}
			if r.peers == nil || len(r.peers) == maxReaderPeers {
				r.peers = map[string]peer.ID{}
			}
			r.peers[string(text)] = id
		}
		if *to = append(*to, id); !in.skip(',') {
			return in.skip(']')
		}
	}
}

// maxReaderPeers bounds what a PinReader remembers of a file that has other peers in
// every line.
const maxReaderPeers = 4096

// plainJSON is JSON that is read from its beginning. Its methods are false for what they
// do not know, and then nothing more is to be read.
type plainJSON struct{ rest []byte }

// skip passes over a letter, if it is the next.
func (j *plainJSON) skip(letter byte) bool {
	if len(j.rest) == 0 || j.rest[0] != letter {
		return false
	}
	j.rest = j.rest[1:]
	return true
}

func (j *plainJSON) null() bool {
	rest, ok := bytes.CutPrefix(j.rest, []byte("null"))
	j.rest = rest
	return ok
}

// text reads a string without escapes. It shares the memory of what is read.
func (j *plainJSON) text() ([]byte, bool) {
	if !j.skip('"') {
		return nil, false
	}
	ascii := true
	for i, b := range j.rest {
		switch {
		case b == '"':
			text := j.rest[:i]
			j.rest = j.rest[i+1:]
			return text, ascii || utf8.Valid(text)
		case b < ' ' || b == '\\':
			return nil, false
		case b >= utf8.RuneSelf:
			ascii = false
		}
	}
	return nil, false
}

// unsigned reads a whole number that surely fits.
func (j *plainJSON) unsigned(to *uint64) bool {
	digits := 0
	for digits < len(j.rest) && '0' <= j.rest[digits] && j.rest[digits] <= '9' {
		*to = *to*10 + uint64(j.rest[digits]-'0')
		digits++
	}
	fits := digits == 1 || digits > 1 && digits < 19 && j.rest[0] != '0'
	j.rest = j.rest[digits:]
	return fits // a fraction or an exponent is no comma
}

func (j *plainJSON) integer(to *int) bool {
	negative := j.skip('-')
	var n uint64
	ok := j.unsigned(&n)
	if *to = int(n); negative {
		*to = -*to
	}
	return ok
}

func (j *plainJSON) cid(to *Cid) bool {
	if j.null() {
		return true
	}
	text, ok := j.text()
	if !ok || len(text) == 0 {
		return ok
	}
	var err error
	*to, err = DecodeCid(string(text))
	return err == nil
}

func (j *plainJSON) time(to *time.Time) bool {
	quoted := j.rest
	text, ok := j.text()
	return ok && to.UnmarshalJSON(quoted[:len(text)+2]) == nil
}

// texts reads an object of strings.
func (j *plainJSON) texts(to *map[string]string) bool {
	if j.null() {
		return true
	}
	if !j.skip('{') {
		return false
	}
	if *to = map[string]string{}; j.skip('}') {
		return true
	}
	for {
		key, ok := j.text()
		if !ok || !j.skip(':') {
			return false
		}
		value, ok := j.text()
		if !ok {
			return false
		}
		if _, twice := (*to)[string(key)]; twice {
			return false
		}
		if (*to)[string(key)] = string(value); !j.skip(',') {
			return j.skip('}')
		}
	}
}
