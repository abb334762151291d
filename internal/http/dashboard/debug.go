package dashboard

import (
	"io"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// debugBundle passes a bundle of all peers to the browser as a file to save.
func (v *request) debugBundle() error {
	body, err := v.client.DebugBundle(v.r.Context(), api.BundleRequest{Profile: api.DefaultProfile})
	if err != nil {
		return err
	}
	defer body.Close()
	setDownloadHeaders(v.w.Header(), ops.BundleName(v.Wall()))
	if _, err := io.Copy(v.w, body); err != nil {
		panic(http.ErrAbortHandler) // the file must not look complete
	}
	return nil
}
