package dashboard

import (
	"path"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

type linksData struct {
	pinHeader
	Rows    []api.DownloadLink
	Pager   pager
	Created api.DownloadLink // the link that this request created, with its URL
}

func (v *request) pinLinks() error { return v.showLinks(api.DownloadLink{}) }

func (v *request) showLinks(created api.DownloadLink) error {
	ctx, cancel := v.context()
	defer cancel()
	header, err := v.findPin(ctx, "/links")
	if err != nil {
		return err
	}
	rows, pages, err := numberedPage(v, func(yield func(api.DownloadLink, error) bool) {
		for link, err := range v.in().DownloadLinks(ctx) {
			if (err != nil || link.Root() == header.Pin.Cid) && !yield(link, err) {
				return
			}
		}
	})
	if err != nil && created.URL == "" { // the URL can be shown only now, so show it even without the list
		return err
	}
	return render(v, header.view("links"), linksData{header, rows, pages, created})
}

func (v *request) createLink() error {
	ctx, cancel := v.context()
	defer cancel()
	root, err := v.cid()
	if err != nil {
		return err
	}
	expiry, err := syntax.Duration(v.field("expiry"))
	if err != nil || expiry <= 0 {
		return api.Errorf(api.CodeInvalid, "invalid lifetime; use a duration of at most 7 days, such as 1h or 2d")
	}
	link, err := v.in().CreateDownloadLink(ctx, "/ipfs/"+root.String()+path.Clean("/"+v.r.PostForm.Get("path")),
		api.DownloadLinkOptions{Expiry: expiry, Filename: v.field("filename")})
	if err != nil {
		return err
	}
	link.URL = forwarded.BaseURL(v.r) + link.Path
	return v.showLinks(link)
}

func (v *request) revokeLink() error {
	ctx, cancel := v.context()
	defer cancel()
	root, err := v.cid()
	if err == nil {
		err = v.client.RevokeDownloadLink(ctx, v.r.PathValue("id"))
	}
	if err != nil {
		return err
	}
	return v.redirect(pinURL(root, v.namespace(), "/links"), "link-revoke")
}
