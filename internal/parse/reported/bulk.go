package reported

import (
	"encoding/json"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// UnmarshalBulkLine is like line.UnmarshalJSON, and also accepts a pasted link as the line's CID or path.
// The pin_update of a listed pin, which has a timestamp, says where the pin came from, and asks for no update.
func UnmarshalBulkLine(data []byte, line *api.BulkLine) error {
	cause := line.UnmarshalJSON(data)
	if cause == nil {
		var listed struct{ Timestamp json.RawMessage }
		if line.Options.PinUpdate.Defined() && json.Unmarshal(data, &listed) == nil && listed.Timestamp != nil {
			line.Options.PinUpdate = api.Cid{}
		}
		return nil
	}
	var fields map[string]json.RawMessage
	if !utf8.Valid(data) || json.Unmarshal(data, &fields) != nil {
		return cause
	}
	if _, _, duplicate := syntax.DuplicateKey(data); duplicate {
		return cause
	}
	for _, key := range []string{"cid", "path", "unpin"} {
		var link string
		if json.Unmarshal(fields[key], &link) != nil {
			continue
		}
		if literal, err := Literal(link); err == nil && literal != link {
			fields[key], _ = json.Marshal(literal) // a string always encodes
			data, _ = json.Marshal(fields)         // and so do values that were just decoded
			return line.UnmarshalJSON(data)
		}
	}
	return cause
}
