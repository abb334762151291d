package ipfsproxy

import (
	"io"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/kuborpc"
)

// limitBody applies the command's body limit to r. It returns an error if the declared length is
// over the limit; a body of unknown length fails when it is read past the limit.
func limitBody(r *http.Request, call kuborpc.Call) error {
	limit, limited := call.MaxBody()
	if !limited || r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	tooLarge := api.Errorf(api.CodeTooLarge, "%s: the request body is over the limit of %d MiB; send less in one request", call.Name, limit>>20)
	if r.ContentLength > limit {
		return tooLarge
	}
	r.Body = &limitedBody{ReadCloser: r.Body, left: limit, tooLarge: tooLarge}
	return nil
}

// limitedBody is like http.MaxBytesReader, with an error that names the limit: Kubo sends the
// text of a read error to the client.
type limitedBody struct {
	io.ReadCloser
	left     int64 // negative once the limit is exceeded
	tooLarge error
}

func (b *limitedBody) Read(p []byte) (int, error) {
	if b.left < 0 {
		return 0, b.tooLarge
	}
	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), b.left+1)])
	if b.left -= int64(n); b.left < 0 {
		return n - 1, b.tooLarge
	}
	return n, err
}
