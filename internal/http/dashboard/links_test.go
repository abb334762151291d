package dashboard

import (
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestLinksOfAPin(t *testing.T) {
	f, root := newFixture(t), testCid(0).String()
	link := api.DownloadLink{ID: "ours", Content: api.Path("/ipfs/" + root + "/a"), Filename: markup}
	f.routes["GET /download-links"] = respondAll(link, api.DownloadLink{ID: "other", Content: api.Path("/ipfs/" + testCid(1).String())})
	link.Path = "/download/a?key=hf_once"
	f.routes["POST /download-links"] = respond(link)
	page := "/ui/pins/" + root + "/links?namespace=acme"
	p := f.post(page, url.Values{"path": {"../a"}, "expiry": {"2d"}})
	if !slices.Contains(f.calls, "POST /download-links?content=%2Fipfs%2F"+root+"%2Fa&expiry=48h0m0s&namespace=acme") ||
		!p.has(link.Path) || !p.has("link-ours") || p.has("link-other") || p.has("<marquee") {
		t.Errorf("the calls are %q\n%s", f.calls, p.Body)
	}
	if p := f.post(page, url.Values{"expiry": {"soon"}}); p.Code != http.StatusBadRequest || !p.has(`value="soon"`) {
		t.Errorf("an invalid lifetime: status %d", p.Code)
	}
}
