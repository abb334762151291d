package restapi

import (
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

func (s *server) linkOperation() entry {
	return op("GET", api.DownloadLinkPrefix+"{name}", s.refreshed(s.downloadByLink), route.Route{
		Scope: route.Public,
		Summary: "Uses a [download link](../guides/download.md#download-links), from any origin. " +
			"The response is that of `/content/file`, `tar` or `car`.",
		Params:  []route.Param{{Name: api.DownloadLinkKey, Kind: route.Text, Description: "the secret of the link"}},
		Example: "key=SECRET", Responses: []any{""}, Media: mediaBytes, Errors: []api.Code{api.CodeNotFound, api.CodeGone}})
}

// downloadByLink takes the path, format and file name from the link, and nothing from the query.
func (s *server) downloadByLink(w http.ResponseWriter, r *http.Request, _ *query) {
	setContentHeaders(w.Header())
	link, verified := route.LinkOf(r.Context())
	q := &query{values: url.Values{"filename": {link.Filename}}}
	switch {
	case !verified:
		s.fail(w, r, api.Errorf(api.CodeForbidden, "this handler does not check download links; use an address of restapi.listen"))
	case pathVar(r, "name") != link.Filename:
		s.fail(w, r, api.Errorf(api.CodeNotFound, "this download link is for another file name; use its URL unchanged"))
	case link.Format == "file":
		s.downloadFile(w, r, q, link.Content)
	default:
		s.downloadArchive(api.ArchiveFormat(link.Format))(w, r, q, link.Content)
	}
}
