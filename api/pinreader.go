package api

import (
	"bytes"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
)

// PinReader decodes many pins from JSON. It has a fast path for the format of listings and exports,
// and falls back to encoding/json with identical results. It caches decoded peer IDs and is not
// safe for concurrent use.
type PinReader struct {
	peers map[string]peer.ID
}

// Read decodes one pin, like Pin.UnmarshalJSON.
func (r *PinReader) Read(data []byte, pin *Pin) error {
	if r.ReadPlain(data, pin) {
		return nil
	}
	return pin.UnmarshalJSON(data)
}

// ReadPlain decodes a pin using only the fast path, which requires known and unique keys, no
// escapes, no whitespace and a depth of -1 or 0. For other input it returns false and leaves pin in
// an undefined state.
func (r *PinReader) ReadPlain(data []byte, pin *Pin) bool {
	_, plain := r.readPlain(data, pin)
	return plain
}

// readPlain implements ReadPlain. seen has bit i set if fastFields[i] was present.
func (r *PinReader) readPlain(data []byte, pin *Pin) (seen uint32, plain bool) {
	*pin = Pin{}
	in := jsonScanner{data}
	if !in.skip('{') {
		return 0, false
	}
	for next := 0; ; {
		key, ok := in.text()
		field := fastFieldIndex(key, next)
		if !ok || field < 0 || seen&(1<<field) != 0 || !in.skip(':') || !fastFields[field].read(r, &in, pin) {
			return 0, false
		}
		seen |= 1 << field
		if next = field + 1; in.skip(',') {
			continue
		}
		if !in.skip('}') || len(in.rest) > 0 {
			return 0, false
		}
		pin.fillDefaults(seen&(1<<depthField) != 0)
		return seen, true
	}
}

// fillDefaults sets the fields that old exports omit. hasDepth says whether max_depth was present.
func (p *Pin) fillDefaults(hasDepth bool) {
	if p.Type == "" {
		p.Type = TypeData
	}
	if p.Mode == "" || p.Mode == ModeRecursive && p.MaxDepth > 0 {
		p.Mode = ModeRecursive
		if mode, err := ModeOfDepth(p.MaxDepth); hasDepth && err == nil {
			p.Mode = mode
		}
	}
	p.MaxDepth = p.Mode.MaxDepth()
}

// fastField is a JSON key and the fast-path decoder for its value.
type fastField struct {
	key  string
	read func(*PinReader, *jsonScanner, *Pin) bool
}

// Indexes into fastFields.
const (
	depthField = 0
	modeField  = 1
)

// fastFields lists the keys in encoding order, except for the first two, so the next key is usually
// the next entry. Pins with a key that is not listed take the slow path.
var fastFields = []fastField{
	{"max_depth", func(_ *PinReader, in *jsonScanner, p *Pin) bool {
		return in.integer(&p.MaxDepth) && (p.MaxDepth == -1 || p.MaxDepth == 0)
	}},
	{"mode", func(_ *PinReader, in *jsonScanner, p *Pin) bool {
		return scanString(in, &p.Mode, ModeRecursive, ModeDirect) && p.Mode != ""
	}},
	{"replication_factor_min", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.integer(&p.ReplicationFactorMin) }},
	{"replication_factor_max", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.integer(&p.ReplicationFactorMax) }},
	{"name", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return scanString(in, &p.Name) }},
	{"shard_size", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.unsigned(&p.ShardSize) }},
	{"user_allocations", func(r *PinReader, in *jsonScanner, p *Pin) bool { return r.readPeers(in, &p.UserAllocations) }},
	{"expire_at", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.time(&p.ExpireAt) }},
	{"metadata", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.stringMap(&p.Metadata) }},
	{"pin_update", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.cid(&p.PinUpdate) }},
	{"origins", func(_ *PinReader, in *jsonScanner, _ *Pin) bool { return in.null() || in.skip('[') && in.skip(']') }},
	{"cid", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.cid(&p.Cid) }},
	{"type", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return scanString(in, &p.Type, TypeData) }},
	{"allocations", func(r *PinReader, in *jsonScanner, p *Pin) bool { return r.readPeers(in, &p.Allocations) }},
	{"reference", func(_ *PinReader, in *jsonScanner, _ *Pin) bool { return in.null() }},
	{"timestamp", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.time(&p.Timestamp) }},
	{"revision", func(_ *PinReader, in *jsonScanner, p *Pin) bool { return in.unsigned(&p.Revision) }},
}

// fastFieldIndex returns the index of key in fastFields, or -1. The search starts at likely.
func fastFieldIndex(key []byte, likely int) int {
	for range fastFields {
		if likely %= len(fastFields); fastFields[likely].key == string(key) {
			return likely
		}
		likely++
	}
	return -1
}

// scanString reads a string, without allocating if it equals one of likely.
func scanString[T ~string](in *jsonScanner, to *T, likely ...T) bool {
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

func (r *PinReader) readPeers(in *jsonScanner, to *[]peer.ID) bool {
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
			if r.peers == nil || len(r.peers) == maxCachedPeers {
				r.peers = map[string]peer.ID{}
			}
			r.peers[string(text)] = id
		}
		if *to = append(*to, id); !in.skip(',') {
			return in.skip(']')
		}
	}
}

// maxCachedPeers bounds the peer ID cache of a PinReader.
const maxCachedPeers = 4096

// jsonScanner scans a subset of JSON. Its methods return false for unsupported input, after which
// the scanner must not be used.
type jsonScanner struct{ rest []byte }

// skip consumes the next byte if it is c.
func (j *jsonScanner) skip(c byte) bool {
	if len(j.rest) == 0 || j.rest[0] != c {
		return false
	}
	j.rest = j.rest[1:]
	return true
}

func (j *jsonScanner) null() bool {
	rest, ok := bytes.CutPrefix(j.rest, []byte("null"))
	j.rest = rest
	return ok
}

// text reads a string without escapes. The result aliases the input.
func (j *jsonScanner) text() ([]byte, bool) {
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

// unsigned reads an integer of at most 18 digits, which cannot overflow.
func (j *jsonScanner) unsigned(to *uint64) bool {
	digits := 0
	for digits < len(j.rest) && '0' <= j.rest[digits] && j.rest[digits] <= '9' {
		*to = *to*10 + uint64(j.rest[digits]-'0')
		digits++
	}
	fits := digits == 1 || digits > 1 && digits < 19 && j.rest[0] != '0'
	j.rest = j.rest[digits:]
	return fits // a fraction or exponent fails in the caller, which expects a comma
}

func (j *jsonScanner) integer(to *int) bool {
	negative := j.skip('-')
	var n uint64
	ok := j.unsigned(&n)
	if *to = int(n); negative {
		*to = -*to
	}
	return ok
}

func (j *jsonScanner) cid(to *Cid) bool {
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

func (j *jsonScanner) time(to *time.Time) bool {
	quoted := j.rest
	text, ok := j.text()
	return ok && to.UnmarshalJSON(quoted[:len(text)+2]) == nil
}

// stringMap reads an object whose values are strings.
func (j *jsonScanner) stringMap(to *map[string]string) bool {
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
		if _, duplicate := (*to)[string(key)]; duplicate {
			return false
		}
		if (*to)[string(key)] = string(value); !j.skip(',') {
			return j.skip('}')
		}
	}
}
