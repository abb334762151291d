package reported

import (
	"regexp"
	"strings"
)

var (
	// dashboardPage and webUIPage capture the host, the page and the content that it shows.
	dashboardPage = regexp.MustCompile(`^([^/?#@\\]*)(/ui/(?:#/)?pins/(\w+))/?(?:\?namespace=[^&#]*)?$`)
	webUIPage     = regexp.MustCompile(`^([^/?#@\\]*)((?:/webui)?/?)#/(?:explore/(?:ipfs/)?|ipfs/)([^?#]+)$`)
	// nodeWebUI matches the address to which the RPC port of a local node redirects /webui. Its CID is that of the WebUI.
	nodeWebUI = regexp.MustCompile(`((?:^|//)(?:localhost|127\.0\.0\.1):5001)/ipfs/\w+/?#/`)
)

func withoutWebUICid(text string) string { return nodeWebUI.ReplaceAllString(text, "$1/webui/#/") }

// inViewer reads the address of a page of the dashboard or of the IPFS WebUI that shows content. text has no scheme.
func inViewer(scheme, text string) (Address, bool) {
	match := dashboardPage.FindStringSubmatch(text)
	if match == nil {
		match = webUIPage.FindStringSubmatch(withoutWebUICid(text))
	}
	if match == nil || scheme != "" && scheme != "http" && scheme != "https" || pathDepth(match[1]) > 0 {
		return Address{}, false
	}
	host, _, _ := strings.Cut(strings.ToLower(match[1]), ":")
	page, _, _ := strings.Cut(match[2], "#")
	path, err := join("ipfs", split(unescape(match[3])))
	if own, _ := onGateway(match[1], nil); err != nil || own != "" {
		return Address{}, false
	}
	if host == "webui.ipfs.io" || host == "explore.ipld.io" {
		return Address{Path: path}, true
	}
	site, _ := onSite(host, split(page)) // any site can have such a page
	return Address{Path: path, Site: site}, true
}
