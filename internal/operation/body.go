package operation

import (
	"io"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BodyMedia is the media type of a Body.
const BodyMedia = "application/octet-stream"

// Body declares a request body: a small one, as for a value that must not appear in a URL, or a stream.
type Body[In any] struct {
	Field                func(*In) *[]byte
	Stream               func(*In) *io.Reader // instead of Field and Limit; the handler reads it, and the client attaches it itself
	Limit                int64                // in bytes
	Description, Example string               // as in route.Body
}

// read stores a body in its field. It reads at most one byte beyond the limit.
func (b *Body[In]) read(in *In, from io.Reader) error {
	if b == nil || from == nil {
		return nil
	}
	if b.Stream != nil {
		*b.Stream(in) = from
		return nil
	}
	data, err := io.ReadAll(io.LimitReader(from, b.Limit+1))
	switch {
	case err != nil:
		return api.Errorf(api.CodeInvalid, "cannot read the request body; send it again: %w", err)
	case int64(len(data)) > b.Limit:
		return api.Errorf(api.CodeTooLarge, "the request body is too large; send at most %d bytes", b.Limit)
	}
	*b.Field(in) = data
	return nil
}

func (b *Body[In]) of(in In) []byte {
	if b == nil || b.Stream != nil {
		return nil
	}
	return *b.Field(&in)
}
