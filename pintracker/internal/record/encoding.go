package record

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Protobuf field numbers of a stored record. Only append to this list.
const (
	fieldStatus protowire.Number = iota + 1
	fieldSince
	fieldLevels // DAG levels to keep, including the root; 0 means all
	fieldRevision
	fieldName
	fieldClass
	fieldDue
	fieldAttempts
	fieldCode
	fieldErrText
	fieldBlocks
	fieldBytes
	fieldLastBlock
	fieldRank
	fieldLoss
	fieldRequestedAt
	fieldOptionsHash
	fieldPart
	fieldReason
	fieldLane
	fieldClaimsRevision
	fieldNewestClaim
	fieldShared
	fieldShallowCopy // repeated; packed numbers: depth, complete, measured, blocks, bytes
	fieldKeepsLane
	fieldCompletedFor
	fieldDistinct
	fieldLimit
	fieldForm
	fieldConverting
	fieldNeverStored
)

// Encode appends the record to to as a protobuf message, omitting zero fields.
func (r *Record) Encode(to []byte) []byte {
	number := func(field protowire.Number, v uint64) {
		if v != 0 {
			to = protowire.AppendTag(to, field, protowire.VarintType)
			to = protowire.AppendVarint(to, v)
		}
	}
	text := func(field protowire.Number, v string) {
		if v != "" {
			to = protowire.AppendTag(to, field, protowire.BytesType)
			to = protowire.AppendString(to, v)
		}
	}
	number(fieldStatus, uint64(r.Status))
	number(fieldSince, uint64(r.Since))
	number(fieldLevels, uint64(r.Mode.MaxDepth()+1))
	number(fieldRevision, r.Revision)
	text(fieldName, r.Name)
	number(fieldClass, uint64(r.Class))
	number(fieldDue, uint64(r.Due))
	number(fieldAttempts, r.Attempts)
	text(fieldCode, string(r.Code))
	text(fieldErrText, r.ErrText)
	number(fieldBlocks, r.Blocks)
	number(fieldBytes, r.Bytes)
	number(fieldLastBlock, uint64(r.LastBlock))
	number(fieldRank, uint64(r.rank))
	text(fieldLoss, r.Loss)
	number(fieldRequestedAt, uint64(r.RequestedAt))
	number(fieldOptionsHash, uint64(r.OptionsHash))
	number(fieldPart, uint64(r.Part))
	text(fieldReason, string(r.Reason))
	number(fieldLane, uint64(r.Lane))
	number(fieldClaimsRevision, r.Claims.Revision)
	number(fieldNewestClaim, uint64(r.Claims.Newest))
	number(fieldShared, protowire.EncodeBool(r.Claims.Shared))
	for _, one := range r.Claims.List() {
		text(fieldShallowCopy, string(encodeCopy(one)))
	}
	number(fieldKeepsLane, protowire.EncodeBool(r.KeepsLane))
	text(fieldCompletedFor, r.Claims.completedFor)
	number(fieldDistinct, protowire.EncodeBool(r.Distinct))
	number(fieldLimit, uint64(r.Limit))
	text(fieldForm, r.Form)
	number(fieldConverting, protowire.EncodeBool(r.Converting))
	number(fieldNeverStored, protowire.EncodeBool(r.NeverStored))
	return to
}

func encodeCopy(c api.ShallowCopy) (data []byte) {
	for _, v := range [...]uint64{uint64(c.Mode.MaxDepth()), protowire.EncodeBool(c.Complete), protowire.EncodeBool(c.Measured), c.Blocks, c.Bytes} {
		data = protowire.AppendVarint(data, v)
	}
	return data
}

// decodeCopy parses the output of encodeCopy. It ignores a malformed copy.
func (c *Claims) decodeCopy(data []byte) {
	var v [5]uint64
	for i := range v {
		var n int
		if v[i], n = protowire.ConsumeVarint(data); n < 0 {
			return
		}
		data = data[n:]
	}
	if mode, err := api.ModeOfDepth(int(min(v[0], api.MaxPinDepth))); err == nil {
		c.Copies[min(v[0], 1)] = api.ShallowCopy{Mode: mode, Complete: v[1] != 0, Measured: v[2] != 0, Blocks: v[3], Bytes: v[4]}
	}
}

// Decode parses the output of Encode. It skips unknown fields, so that an older release can read
// the records of a newer one.
func Decode(data []byte) (Record, error) {
	r := Record{Mode: api.ModeRecursive}
	for len(data) > 0 {
		field, kind, n := protowire.ConsumeTag(data)
		if n < 0 {
			return Record{}, fmt.Errorf("decode status record: %w", protowire.ParseError(n))
		}
		data = data[n:]
		switch kind {
		case protowire.VarintType:
			var v uint64
			v, n = protowire.ConsumeVarint(data)
			r.setNumber(field, v)
		case protowire.BytesType:
			var v []byte
			v, n = protowire.ConsumeBytes(data)
			r.setText(field, v)
		default:
			n = protowire.ConsumeFieldValue(field, kind, data)
		}
		if n < 0 {
			return Record{}, fmt.Errorf("decode status record: field %d: %w", field, protowire.ParseError(n))
		}
		data = data[n:]
	}
	if r.Class >= ClassCount {
		return Record{}, fmt.Errorf("decode status record: unknown queue class %d", r.Class)
	}
	if r.Reason == "" && (r.Code != "" || r.Loss != "") {
		r.Reason = r.likelyReason()
	}
	return r, nil
}

// likelyReason infers the reason for a record from a release that did not store one.
func (r *Record) likelyReason() api.PinReason {
	switch r.Code {
	case "":
		return api.ReasonIncomplete
	case api.CodeUnavailable: // the most common failure
		if r.Class != Unpin {
			return api.ReasonOfSilence(r.Blocks)
		}
	}
	return api.ReasonOf(&api.Error{Code: r.Code})
}

func (r *Record) setNumber(field protowire.Number, v uint64) {
	switch field {
	case fieldStatus:
		r.Status = api.TrackerStatus(v)
	case fieldSince:
		r.Since = int64(v)
	case fieldLevels:
		if mode, err := api.ModeOfDepth(int(min(v, api.MaxPinDepth+1)) - 1); err == nil {
			r.Mode = mode
		}
	case fieldRevision:
		r.Revision = v
	case fieldClass:
		r.Class = Class(min(v, uint64(ClassCount)))
	case fieldDue:
		r.Due = int64(v)
	case fieldAttempts:
		r.Attempts = v
	case fieldBlocks:
		r.Blocks = v
	case fieldBytes:
		r.Bytes = v
	case fieldLastBlock:
		r.LastBlock = int64(v)
	case fieldRank:
		if r.rank = rankYoung; v < uint64(rankCount) {
			r.rank = rank(v)
		}
	case fieldRequestedAt:
		r.RequestedAt = int64(v)
	case fieldOptionsHash:
		r.OptionsHash = uint32(v)
	case fieldLane:
		r.Lane = uint8(min(v, Lanes-1))
	case fieldClaimsRevision:
		r.Claims.Revision = v
	case fieldNewestClaim:
		r.Claims.Newest = int64(v)
	case fieldShared:
		r.Claims.Shared = v != 0
	case fieldLimit:
		r.Limit = api.SizeLimit(v)
	case fieldConverting:
		r.Converting = v != 0
	case fieldNeverStored:
		r.NeverStored = v != 0
	case fieldDistinct:
		r.Distinct = v != 0
	case fieldKeepsLane:
		r.KeepsLane = v != 0
	case fieldPart:
		if v < uint64(partCount) { // ignore an unknown value; the next diff sets it
			r.Part = Part(v)
		}
	}
}

func (r *Record) setText(field protowire.Number, v []byte) {
	switch field {
	case fieldName:
		r.Name = string(v)
	case fieldCode:
		r.Code = api.Code(v)
	case fieldErrText:
		r.ErrText = string(v)
	case fieldShallowCopy:
		r.Claims.decodeCopy(v)
	case fieldCompletedFor:
		r.Claims.completedFor = string(v)
	case fieldForm:
		r.Form = string(v)
	case fieldLoss:
		r.Loss = string(v)
	case fieldReason:
		r.Reason = api.PinReason(v)
	}
}
