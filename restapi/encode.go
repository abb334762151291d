package restapi

import (
	"encoding/base32"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// encoder writes the objects of large listings. Its output is identical to that of encoding/json,
// but it is several times faster, mainly because it caches the strings of the few peers that
// millions of pins refer to.
type encoder struct {
	buf   []byte
	err   error
	peers map[peer.ID]string
	addrs map[string]encodedAddrs // IPFS node addresses, by cluster peer
	keys  []string                // reused buffer for sorting metadata keys
}

type encodedAddrs struct {
	addrs []multiaddr.Multiaddr
	json  string
}

func newEncoder() *encoder {
	return &encoder{peers: map[peer.ID]string{}, addrs: map[string]encodedAddrs{}}
}

// PinLines encodes pins as JSON lines, in the format of REST API listings. It is not safe for
// concurrent use.
type PinLines struct{ encoder *encoder }

// NewPinLines returns an encoder that writes each pin as one line of JSON.
func NewPinLines() *PinLines { return &PinLines{newEncoder()} }

// Append appends pin and a newline to a buffer.
func (l *PinLines) Append(to []byte, pin api.Pin) ([]byte, error) {
	l.encoder.buf = to
	l.encoder.pin(pin)
	return append(l.encoder.buf, '\n'), l.encoder.err
}

// value writes v using encoding/json.
func (e *encoder) value(v any) {
	data, err := json.Marshal(v)
	if err != nil && e.err == nil {
		e.err = err
	}
	e.buf = append(e.buf, data...)
}

func (e *encoder) raw(text string) { e.buf = append(e.buf, text...) }

func (e *encoder) integer(n int) { e.buf = strconv.AppendInt(e.buf, int64(n), 10) }

func (e *encoder) unsigned(n uint64) { e.buf = strconv.AppendUint(e.buf, n, 10) }

func (e *encoder) boolean(b bool) { e.buf = strconv.AppendBool(e.buf, b) }

// text writes a string, falling back to encoding/json if it needs escapes.
func (e *encoder) text(s string) {
	for i := range len(s) {
		if c := s[i]; c < 0x20 || c >= 0x7f || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			e.value(s)
			return
		}
	}
	e.quoted(s)
}

// quoted writes a string that is known to need no escapes.
func (e *encoder) quoted(s string) {
	e.buf = append(e.buf, '"')
	e.buf = append(e.buf, s...)
	e.buf = append(e.buf, '"')
}

func (e *encoder) time(t time.Time) {
	if y := t.Year(); y < 0 || y > 9999 || t.Location() != time.UTC {
		e.value(t)
		return
	}
	e.buf = append(e.buf, '"')
	e.buf = t.AppendFormat(e.buf, time.RFC3339Nano)
	e.buf = append(e.buf, '"')
}

func (e *encoder) cid(c api.Cid) {
	if !c.Defined() {
		e.raw("null")
		return
	}
	if c.Version() == 0 {
		e.quoted(c.Cid.String())
		return
	}
	// Equivalent to String, and three times as fast.
	e.buf = append(e.buf, '"', 'b') // multibase prefix for base32
	e.buf = base32Lower.AppendEncode(e.buf, c.Bytes())
	e.buf = append(e.buf, '"')
}

var base32Lower = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

func (e *encoder) peer(id peer.ID) {
	text, ok := e.peers[id]
	if !ok {
		text = id.String()
		e.peers[id] = text
	}
	e.quoted(text)
}

func (e *encoder) peerList(ids []peer.ID) {
	e.buf = append(e.buf, '[')
	for i, id := range ids {
		if i > 0 {
			e.buf = append(e.buf, ',')
		}
		e.peer(id)
	}
	e.buf = append(e.buf, ']')
}

func (e *encoder) metadata(m map[string]string) {
	if m == nil {
		e.raw("null")
		return
	}
	e.buf = append(e.buf, '{')
	e.keys = e.keys[:0]
	for key := range m {
		e.keys = append(e.keys, key)
	}
	slices.Sort(e.keys)
	for i, key := range e.keys {
		if i > 0 {
			e.buf = append(e.buf, ',')
		}
		e.text(key)
		e.buf = append(e.buf, ':')
		e.text(m[key])
	}
	e.buf = append(e.buf, '}')
}

// pin writes p as JSON, with the same output as json.Marshal(pinJSON(p)).
func (e *encoder) pin(p api.Pin) {
	e.raw(`{"replication_factor_min":`)
	e.integer(p.ReplicationFactorMin)
	e.raw(`,"replication_factor_max":`)
	e.integer(p.ReplicationFactorMax)
	e.raw(`,"name":`)
	e.text(p.Name)
	e.raw(`,"mode":`)
	e.text(string(p.Mode))
	e.raw(`,"shard_size":`)
	e.unsigned(p.ShardSize)
	e.raw(`,"user_allocations":`)
	if p.UserAllocations == nil {
		e.raw("null")
	} else {
		e.peerList(p.UserAllocations)
	}
	e.raw(`,"expire_at":`)
	e.time(p.ExpireAt)
	e.raw(`,"metadata":`)
	e.metadata(p.Metadata)
	e.raw(`,"pin_update":`)
	e.cid(p.PinUpdate)
	e.raw(`,"origins":`)
	if p.Origins == nil {
		e.raw("null")
	} else {
		e.value(p.Origins)
	}
	if p.AsksNew() {
		e.newOptions(p.PinOptions)
	}
	if len(p.Prefer) > 0 {
		e.raw(`,"prefer":`)
		e.peerList(p.Prefer)
	}
	e.raw(`,"cid":`)
	e.cid(p.Cid)
	e.raw(`,"type":`)
	e.text(string(p.Type))
	e.raw(`,"allocations":`)
	e.peerList(p.Allocations)
	e.raw(`,"max_depth":`)
	e.integer(p.Mode.MaxDepth())
	e.raw(`,"reference":`)
	if p.Reference == nil {
		e.raw("null")
	} else {
		e.cid(*p.Reference)
	}
	e.raw(`,"timestamp":`)
	e.time(p.Timestamp)
	if p.Revision != 0 {
		e.raw(`,"revision":`)
		e.unsigned(p.Revision)
	}
	e.namespace(p.Namespace)
	e.sharding(&p)
	e.buf = append(e.buf, '}')
}

// sharding writes the members that only sharded pins and shards have.
func (e *encoder) sharding(p *api.Pin) {
	if p.Sharding != nil {
		e.raw(`,"sharding":`)
		e.value(p.Sharding)
	}
	if p.IsShard() {
		e.raw(`,"shard_of":`)
		e.text(p.ShardOf)
	}
	if p.Stripe != nil {
		e.raw(`,"stripe":`)
		e.value(p.Stripe)
	}
}

// namespace writes the "namespace" member of a JSON object, unless name is empty.
func (e *encoder) namespace(name string) {
	if name != "" {
		e.raw(`,"namespace":`)
		e.text(name)
	}
}

// sizedPin writes a pin with its size fields.
func (e *encoder) sizedPin(p api.SizedPin) {
	e.pin(p.Pin)
	e.buf = e.buf[:len(e.buf)-1]
	if p.Blocks != nil {
		e.raw(`,"blocks":`)
		e.unsigned(*p.Blocks)
	}
	if p.Bytes != nil {
		e.raw(`,"bytes":`)
		e.unsigned(*p.Bytes)
	}
	e.buf = append(e.buf, '}')
}

// newOptions writes the pin options that IPFS Cluster lacks, if they are set. It is a separate
// function because using the Options table moves options to the heap, which most pins can avoid.
func (e *encoder) newOptions(options api.PinOptions) {
	for _, option := range api.Options {
		if option.Since > 0 && option.Given(&options) {
			e.raw(`,"` + option.Key + `":`)
			e.value(option.Value(&options))
		}
	}
}

func (e *encoder) change(c api.PinChange) {
	e.raw(`{"index":`)
	e.unsigned(c.Index)
	e.raw(`,"cid":`)
	e.cid(c.Cid)
	e.raw(`,"pin":`)
	if c.Pin == nil {
		e.raw("null")
	} else {
		e.pin(*c.Pin)
	}
	if c.Removed {
		e.raw(`,"removed":true`)
	}
	e.buf = append(e.buf, '}')
}

// status writes g as JSON, with the same output as json.Marshal(statusJSON(g)).
func (e *encoder) status(g api.GlobalPinInfo) {
	e.raw(`{"cid":`)
	e.cid(g.Cid)
	e.raw(`,"name":`)
	e.text(g.Name)
	e.raw(`,"allocations":`)
	e.peerList(g.Allocations)
	e.raw(`,"origins":`)
	if len(g.Origins) == 0 {
		e.raw("[]")
	} else {
		e.value(g.Origins)
	}
	e.raw(`,"created":`)
	e.time(g.Created)
	e.raw(`,"metadata":`)
	e.metadata(g.Metadata)
	e.raw(`,"peer_map":{`)
	for i, id := range slices.Sorted(maps.Keys(g.PeerMap)) {
		if i > 0 {
			e.buf = append(e.buf, ',')
		}
		e.text(id)
		e.buf = append(e.buf, ':')
		e.peerStatus(id, g.PeerMap[id])
	}
	e.raw("}")
	e.namespace(g.Namespace)
	if len(g.OtherNamespaces) > 0 {
		e.raw(`,"other_namespaces":`)
		e.value(g.OtherNamespaces)
	}
	if g.Sharding != nil {
		e.raw(`,"sharding":`)
		e.value(g.Sharding)
	}
	e.raw("}")
}

func (e *encoder) peerStatus(id string, p api.PinInfoShort) {
	e.raw(`{"peername":`)
	e.text(p.PeerName)
	if p.IPFS != "" {
		e.raw(`,"ipfs_peer_id":`)
		e.peer(p.IPFS)
	}
	if len(p.IPFSAddresses) > 0 {
		e.raw(`,"ipfs_peer_addresses":`)
		e.addresses(id, p.IPFSAddresses)
	}
	e.raw(`,"status":`)
	e.text(p.Status.String())
	e.raw(`,"timestamp":`)
	e.time(p.Timestamp)
	e.raw(`,"error":`)
	e.text(p.Error)
	e.raw(`,"attempt_count":`)
	e.integer(p.AttemptCount)
	e.raw(`,"priority_pin":`)
	e.boolean(p.PriorityPin)
	if p.ErrorCode != "" {
		e.raw(`,"error_code":`)
		e.text(string(p.ErrorCode))
	}
	if p.Reason != "" {
		e.raw(`,"reason":`)
		e.text(string(p.Reason))
	}
	if p.Blocks != 0 {
		e.raw(`,"blocks":`)
		e.unsigned(p.Blocks)
	}
	if p.Bytes != 0 {
		e.raw(`,"bytes":`)
		e.unsigned(p.Bytes)
	}
	if p.NextAttempt != nil {
		e.raw(`,"next_attempt":`)
		e.time(*p.NextAttempt)
	}
	if p.LastBlockAt != nil {
		e.raw(`,"last_block_at":`)
		e.time(*p.LastBlockAt)
	}
	if p.UnprovenSince != nil {
		e.raw(`,"unproven_since":`)
		e.time(*p.UnprovenSince)
	}
	if p.Shards != 0 {
		e.raw(`,"shards":`)
		e.unsigned(p.Shards)
	}
	if p.Checking {
		e.raw(`,"checking":true`)
	}
	e.buf = append(e.buf, '}')
}

// addresses writes the addresses of a peer's IPFS node, which are cached because they rarely change.
func (e *encoder) addresses(id string, addrs []multiaddr.Multiaddr) {
	known, ok := e.addrs[id]
	if !ok || !slices.EqualFunc(known.addrs, addrs, multiaddr.Multiaddr.Equal) {
		start := len(e.buf)
		e.value(addrs)
		e.addrs[id] = encodedAddrs{addrs: addrs, json: string(e.buf[start:])}
		return
	}
	e.raw(known.json)
}

// encodeValue encodes an item of a listing with encoding/json.
func encodeValue[T any](e *encoder, item T) { e.value(item) }
