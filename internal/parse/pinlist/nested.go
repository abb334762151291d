package pinlist

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// object holds the members of a JSON object.
type object = map[string]json.RawMessage

// objectOf returns nil if text is not an object.
func objectOf(text []byte) (fields object) {
	if json.Unmarshal(text, &fields) != nil {
		return nil
	}
	return fields
}

// flatten moves the CID, name and metadata that other services nest to where our own pins have them. It returns
// nil if there is nothing to move.
func flatten(fields object) object {
	flat := maps.Clone(fields)
	if pin := objectOf(flat["pin"]); pin["cid"] != nil { // the Pinning Service API and NFT.Storage
		delete(flat, "pin")
		for _, key := range []string{"cid", "name", "meta", "origins"} {
			if pin[key] != nil && cellOf(flat[key]) == "" {
				flat[key] = pin[key]
			}
		}
	}
	if objectOf(flat["cid"])["/"] != nil {
		flat["cid"] = jsonString(cellOf(flat["cid"]))
	}
	for key, empty := range map[string]string{"origins": "{}", "metadata": "[]"} { // some languages confuse the two
		if strings.Join(strings.Fields(string(flat[key])), "") == empty {
			delete(flat, key)
		}
	}
	flattenMetadata(flat)
	if maps.EqualFunc(flat, fields, slices.Equal) {
		return nil
	}
	return flat
}

// flattenMetadata merges "meta", "keyvalues" and Pinata's "metadata": {"name": …, "keyvalues": …} into "metadata".
func flattenMetadata(fields object) {
	metadata, merged := objectOf(fields["metadata"]), object{}
	if metadata == nil && cellOf(fields["metadata"]) != "" {
		return // it is invalid
	}
	take := func(from object, key string) bool {
		values := objectOf(from[key])
		if values == nil && string(from[key]) != "null" {
			return false
		}
		delete(from, key)
		for key, value := range values {
			if merged[key] = value; value[0] == '{' || value[0] == '[' {
				merged[key] = jsonString(string(value))
			}
		}
		return true
	}
	nested := take(metadata, "keyvalues")
	if nested && metadata["name"] != nil && findColumns(slices.Collect(maps.Keys(fields)), nameColumns) == nil {
		fields["name"] = metadata["name"]
		delete(metadata, "name")
	}
	if meta, keyvalues := take(fields, "meta"), take(fields, "keyvalues"); nested || meta || keyvalues {
		maps.Copy(merged, metadata)
		fields["metadata"], _ = json.Marshal(merged) // its values are valid
	}
}

func jsonString(text string) json.RawMessage {
	value, _ := json.Marshal(text) // never fails
	return value
}
