package pinlist

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// lineKeys are the keys that api.BulkLine reads besides those of api.Options.
var lineKeys = []string{"cid", "path", "unpin", "force", "clear", "replace_options", "separate", "confirm", "type", "max_depth", "allocations", "reference",
	"timestamp", "revision", "namespace", "blocks", "bytes", "sharding", KeyExportBegins, KeyExportEnds}

func isLineKey(key string) bool {
	key = strings.ToLower(key) // as encoding/json matches keys
	return slices.Contains(lineKeys, key) || slices.ContainsFunc(api.Options, func(o *api.Option) bool { return o.Key == key })
}

// keyUnpinned is the key or column in which Pinata lists when a pin was removed.
const keyUnpinned = "date_unpinned"

// isStatus reports whether a key or column has the status of a pin at another service.
func isStatus(key string) bool {
	return slices.Contains([]string{"state", "status", "pinstatus"}, columnKey(key))
}

// skipUnpinned reports whether an entry is skipped because of the value of one of its keys or columns.
func (r *Reader) skipUnpinned(key, value string) bool {
	switch {
	case r.options.Unpinning:
		return false
	case key == keyUnpinned && strings.ContainsAny(value, "123456789"): // not empty, or a word for that
		r.warn("entries with a %s are skipped: their owner has removed them", keyUnpinned)
	case strings.EqualFold(value, "unpinned") && isStatus(key):
		r.warn(`entries whose %s is "unpinned" are skipped`, columnKey(key))
	default:
		return false
	}
	return true
}

// retryForeign handles an object that failed to parse with the error cause. If it has unknown keys, as
// the file list of another service does, they mean what they would as the columns of a table.
func (r *Reader) retryForeign(text []byte, cause error, inPage bool) (line api.BulkLine, _ error) {
	var fields map[string]json.RawMessage
	if _, _, duplicate := syntax.DuplicateKey(text); duplicate || json.Unmarshal(text, &fields) != nil {
		return line, cause
	}
	flat := flatten(fields)
	if flat == nil {
		return r.readForeign(fields, cause, false, inPage)
	}
	return r.readForeign(flat, cause, true, inPage)
}

// readForeign returns cause for an object that has only our own keys, unless flatten has changed it.
func (r *Reader) readForeign(fields object, cause error, flattened, inPage bool) (line api.BulkLine, _ error) {
	own := maps.Clone(fields)
	maps.DeleteFunc(own, func(key string, _ json.RawMessage) bool { return !isLineKey(key) })
	t := table{header: slices.Sorted(maps.Keys(fields))}
	references := findColumns(t.header, referenceColumns)
	switch {
	case len(own) == len(fields) && !flattened, fields["unpin"] != nil, len(references) == 0 && fields["type"] != nil:
		return line, cause
	case len(references) != 1:
		return line, api.Errorf(api.CodeInvalid, `an object needs exactly one key for its CID, such as "cid"; its keys are %.300q`, strings.Join(t.header, ", "))
	}
	t.reference = references[0]
	ignored, err := t.mapColumns()
	if err != nil {
		return line, invalid(err)
	}
	ignored = slices.DeleteFunc(ignored, func(key string) bool { return isLineKey(key) && key != "path" })
	if t.kind >= 0 {
		switch key := t.header[t.kind]; api.PinType(cellOf(fields[key])) {
		case api.TypeData:
		case TypeNamespace, TypeToken, TypeClaim, TypeRecord, TypeShard, TypeCodedShard, api.TypeMeta, api.TypeClusterDAG, api.TypeShard, "direct", "indirect":
			return line, cause // it must not become an ordinary recursive pin
		default: // such as a media type
			delete(own, key)
			ignored = append(ignored, key)
		}
	}
	if err := r.refuseUnknown("key", ignored); err != nil && !inPage {
		return line, err
	}
	for _, key := range ignored {
		r.warn("the key %.100q is ignored", key)
	}
	return r.parseForeign(t, fields, own)
}

// parseForeign returns the pin of an object whose keys are the header of t. own has the fields that
// api.BulkLine can read.
func (r *Reader) parseForeign(t table, fields, own map[string]json.RawMessage) (api.BulkLine, error) {
	reference := t.header[t.reference]
	line, err := parseReference(cellOf(fields[reference]))
	if err != nil {
		return line, invalid(err)
	}
	delete(own, reference)
	delete(own, "path") // beside a CID, it is the name of a file
	text, err := line.AppendJSON(nil)
	if err == nil {
		err = json.Unmarshal(text, &own) // adds "cid" or "path"
	}
	if err == nil {
		text, err = json.Marshal(own)
	}
	if err != nil {
		return api.BulkLine{}, err
	}
	line = api.BulkLine{}
	if err := line.UnmarshalJSON(text); err != nil {
		return line, err
	}
	for _, column := range t.options {
		if key := t.header[column.index]; !isLineKey(key) {
			if err := column.read(&line.Options, cellOf(fields[key]), r.options.Now); err != nil {
				return line, api.Errorf(api.CodeInvalid, "key %q: %w", key, err)
			}
		}
	}
	return line, line.Options.Validate()
}

// cellOf returns a JSON value as a table would have it. null is an empty cell, and an IPLD link its CID.
func cellOf(value json.RawMessage) string {
	var text string
	var link map[string]string
	switch {
	case json.Unmarshal(value, &text) == nil:
		return strings.TrimSpace(text)
	case json.Unmarshal(value, &link) == nil && link["/"] != "":
		return link["/"]
	}
	return string(value)
}
