package textfile

import (
	"encoding/json"
	"errors"
	"unicode/utf8"
)

// JSONErrorOffset returns the offset in its input at which decoder failed with err, which may be nil.
// After a syntax error, InputOffset is the end of the last good token, which can be lines earlier.
func JSONErrorOffset(decoder *json.Decoder, err error) int {
	offset := decoder.InputOffset()
	if invalid, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = max(offset, invalid.Offset)
	}
	return int(offset)
}

// InvalidJSONAt returns the offset of the character at which json.Unmarshal failed to read text.
func InvalidJSONAt(text string, invalid *json.SyntaxError) int {
	read := text[:min(int(invalid.Offset), len(text))]
	_, size := utf8.DecodeLastRuneInString(read)
	return len(read) - size
}
