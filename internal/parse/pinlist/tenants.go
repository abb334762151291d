package pinlist

import (
	"bytes"
	"encoding/json"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Types of the lines of an export that are not pins of the default namespace.
const (
	TypeNamespace api.PinType = "namespace"
	TypeToken     api.PinType = "token"
	TypeClaim     api.PinType = "claim"
	TypeRecord    api.PinType = "record"
	TypeShard     api.PinType = "shard"
	// TypeCodedShard is a shard of a stripe. Earlier releases refuse it, where they would ignore the stripe of a TypeShard.
	TypeCodedShard api.PinType = "coded-shard"
)

// KeyClaims is the JSON key under which an exported pin of the default namespace lists its claims,
// the individual requests to keep its CID.
const KeyClaims = "claims"

// retryExportLine handles a JSON object that failed to parse as a pin request with the error cause.
// An exported pin is parsed again without its claims. Exported namespaces, tokens and claims get an
// error that says how to restore them, and anything else gets cause.
func retryExportLine(text []byte, cause error) (line api.BulkLine, err error) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil {
		return line, cause
	}
	switch kind := api.PinType(bytes.Trim(fields["type"], `"`)); {
	case kind == TypeNamespace, kind == TypeToken, kind == TypeClaim, kind == TypeRecord, kind == TypeShard, kind == TypeCodedShard:
		return line, api.Errorf(api.CodeInvalid,
			"the line is a %s from an export; restore it with 'cluster-service state import'", kind)
	case fields[KeyClaims] == nil:
		return line, cause
	}
	delete(fields, KeyClaims)
	if text, err = json.Marshal(fields); err != nil {
		return line, cause
	}
	err = line.UnmarshalJSON(text)
	return line, err
}
