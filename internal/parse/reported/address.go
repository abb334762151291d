package reported

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/ipfs/go-cid"
	"golang.org/x/net/idna"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// maxBytes is the size limit of an address.
const maxBytes = 8192

// Address is what a report names.
type Address struct {
	// Path is /ipfs/CID or /ipns/NAME, and the decoded path below it. It is empty for a download link.
	Path api.Path
	// Literal, if set, is meant instead of Path if it exists. Outside a URL, %, ? and # may be part of a file's name.
	// It never has more segments than Path.
	Literal api.Path
	// Site, if set, is meant instead of Path if the URL's host is a site and not a gateway. A site can have a
	// directory named ipfs.
	Site    api.Path
	LinkKey string // the secret of a download link
}

// Cid returns the CID if the address names one with no path below it, and otherwise an undefined one.
func (a Address) Cid() api.Cid {
	if id, err := api.ParseCid(string(a.Path)); err == nil && a.Literal == "" && a.Site == "" {
		return id
	}
	return api.Cid{}
}

// Name returns the name if the address is that of an entire site, and otherwise "".
func (a Address) Name() string {
	if name, err := api.ParseIPNSName(string(a.Path)); err == nil && a.Literal == "" {
		return name
	}
	return ""
}

// Parse reads a CID, path, name, domain or URL. Errors have code invalid.
func Parse(text string) (Address, error) {
	if len(text) > maxBytes {
		return Address{}, api.Errorf(api.CodeInvalid, "the address has %d bytes; the limit is %d", len(text), maxBytes)
	}
	address, err := parse(Spellings(text)[0], true)
	if err != nil {
		shown, _, _ := strings.Cut(text, "?") // the query may have a secret
		return Address{}, api.Errorf(api.CodeInvalid, "cannot use %.200q: %v; give one CID, IPNS name, domain, path or URL", shown, err)
	}
	return address, nil
}

// Spellings returns at least one text for Parse. A later one lacks final spaces, punctuation or invisible characters,
// and is meant only if the files that the earlier ones name do not exist.
func Spellings(text string) []string {
	all := variants(text, true)
	line := strings.TrimRight(text, "\r\n")
	trimmed := syntax.Trim(line)
	spaces := line[strings.Index(line, trimmed)+len(trimmed):]
	if spaces == "" || len(text) > maxBytes || !strings.HasSuffix(trimmed, all[0]) {
		return all
	}
	bare, _ := parse(all[0], true)
	if spaced, err := parse(all[0]+spaces, true); err == nil && pathDepth(string(bare.Path)) > 1 && spaced != bare {
		return slices.Insert(all, 0, all[0]+spaces) // they can be the end of a file's name
	}
	return all
}

// variants implements Spellings. It omits those that are invalid, or whose extra characters alter more than a file's name.
func variants(text string, sites bool) []string {
	if len(text) > maxBytes {
		return []string{text}
	}
	typed := unwrap(text)
	all := []string{typed, unwrap(withoutPunctuation(typed))} // as Parse reads them
	if plain := visible(text); plain != text {
		all = append(all, unwrap(withoutPunctuation(unwrap(plain))))
	}
	if all = slices.Compact(all); len(all) == 1 {
		return all
	}
	var valid []string
	var last string
	given, _ := parse(typed, sites)
	for _, spelling := range all {
		address, err := parse(spelling, sites)
		if err != nil || pathDepth(typed) > 0 && pathDepth(string(address.Path)) < pathDepth(string(given.Path)) {
			continue
		}
		segments := split(string(address.Path))
		if root := strings.Join(segments[:min(2, len(segments))], "/") + address.LinkKey; root != last {
			valid, last = nil, root
		}
		valid = append(valid, spelling)
	}
	if valid == nil {
		return all[:1]
	}
	return valid
}

// pathDepth returns the number of segments in a valid path, including its root. It is 0 for any other text.
func pathDepth(text string) int {
	id, path, _ := api.ParsePath(text)
	if id.Defined() {
		return 1
	}
	return max(0, strings.Count(string(path), "/")-1)
}

var (
	schemePrefix  = regexp.MustCompile(`(?i)^(?:([a-z][a-z0-9+]*)://|(ipfs|ipns|ipld|dweb):)`)
	secondAddress = regexp.MustCompile(`\s\S*(://|/ip[fn]s/)`)
)

// hasSeveral reports whether text has several lines or addresses.
func hasSeveral(text string) bool {
	return strings.ContainsFunc(text, unicode.IsControl) || secondAddress.MatchString(text)
}

// parse reads an unwrapped address. Without sites, a host must be a gateway.
func parse(typed string, sites bool) (address Address, err error) {
	if id, err := api.ParseCid(typed); err == nil && id.Type() != cid.Libp2pKey && !strings.Contains(typed, "..") {
		return Address{Path: api.Path("/ipfs/" + id.String())}, nil
	}
	text, scheme := refang(typed), ""
	if hasSeveral(strings.TrimRight(text, "\t")) {
		return address, errors.New("it has several lines or addresses")
	}
	if match := schemePrefix.FindStringSubmatch(text); match != nil {
		text, scheme = text[len(match[0]):], strings.ToLower(match[1]+match[2])
	}
	if address, ok := inViewer(scheme, text); ok {
		return address, nil
	}
	text, _, _ = strings.Cut(text, "#")
	text, query, _ := strings.Cut(text, "?")
	segments := split(unescape(text))
	switch key := linkKey(segments, query); {
	case key != "":
		address.LinkKey = key
	case len(segments) == 0:
		err = errors.New("it names no content")
	case scheme == "http" || scheme == "https":
		host, rest, _ := strings.Cut(strings.ReplaceAll(text, `\`, "/"), "/") // as browsers do
		address, err = onHost(unescape(host[strings.LastIndex(host, "@")+1:]), split(unescape(rest)), sites)
	case isSpace(scheme) && !isSpace(segments[0]):
		address.Path, err = join(scheme, segments)
	case scheme != "" && scheme != "dweb" && !isSpace(scheme):
		err = errors.New("its scheme is not http, https, ipfs or ipns")
	case !strings.HasPrefix(text, "/") && (strings.ContainsAny(segments[0], ".:") || segments[0] == "localhost"):
		address, err = onHost(segments[0], segments[1:], sites)
	default:
		address.Path, err = withoutHost(segments)
		if scheme == "" {
			return withLiteral(typed, address.Path, err)
		}
	}
	return address, err
}

// withLiteral returns the address of a path that was decoded like a URL, with the given result. A file that is
// missing, such as /ipfs/CID/docs/#draft, must not be taken for its directory.
func withLiteral(typed string, decoded api.Path, err error) (Address, error) {
	literal, invalid := withoutHost(split(typed))
	switch {
	case err != nil || literal == decoded:
		return Address{Path: decoded}, err
	case pathDepth(string(decoded)) < max(pathDepth(typed), pathDepth(string(literal))):
		return Address{Path: literal}, invalid
	}
	return Address{Path: decoded, Literal: literal}, nil
}

func split(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(segment string) bool { return segment == "" || segment == "." })
}

func isSpace(text string) bool { return text == "ipfs" || text == "ipns" || text == "ipld" }

func linkKey(segments []string, query string) string {
	values, _ := url.ParseQuery(query) // other parameters may be malformed
	if key := values.Get(api.DownloadLinkKey); strings.HasPrefix(key, api.TokenPrefix) &&
		slices.Contains(segments, strings.Trim(api.DownloadLinkPrefix, "/")) {
		return key
	}
	return ""
}

// withoutHost reads a gateway's path, or one that begins with a CID or a key.
func withoutHost(segments []string) (api.Path, error) {
	if len(segments) == 0 {
		return "", errors.New("it names no content")
	}
	path, err := join("ipfs", segments)
	if err != nil && isKey(segments[0]) {
		return join("ipns", segments)
	}
	if at := gatewayPath(segments); err != nil && at >= 0 {
		return join(segments[at], segments[at+1:])
	}
	return path, err
}

// onHost reads a URL of a gateway or a site.
func onHost(host string, segments []string, sites bool) (Address, error) {
	if name, port, found := strings.Cut(host, ":"); found && strings.Trim(port, "0123456789") == "" {
		host = name
	}
	site, notSite := onSite(host, segments)
	switch path, err := onGateway(host, segments); {
	case err != nil && site != "":
		return Address{}, fmt.Errorf("%w (if its host is a site, use %.200q)", err, site)
	case err != nil || path != "":
		return Address{Path: path, Site: site}, err
	case !sites:
		return Address{}, errors.New("its host is not a gateway")
	}
	return Address{Path: site}, notSite
}

func onSite(host string, segments []string) (api.Path, error) {
	if _, err := rootOf("ipns", host); err != nil || !strings.Contains(host, ".") {
		return "", errors.New("its host is not a domain, and its path has no CID or IPNS name")
	}
	return join("ipns", append([]string{host}, segments...))
}

// onGateway reads a URL of a subdomain gateway or a path gateway. For any other it returns "".
func onGateway(host string, segments []string) (api.Path, error) {
	labels := strings.Split(host, ".")
	for i := 1; i < len(labels)-1; i++ {
		if space, root := strings.ToLower(labels[i]), strings.Join(labels[:i], "."); isSpace(space) {
			for _, root := range []string{root, strings.ToLower(root)} {
				if _, err := rootOf(space, root); err == nil { // docs.ipfs.tech is a site
					return join(space, append([]string{root}, segments...))
				}
			}
		}
	}
	if at := gatewayPath(segments); at >= 0 {
		return join(segments[at], segments[at+1:])
	}
	return "", nil
}

// gatewayPath returns the index of the segment ipfs or ipns with which a content path begins, or -1. After an
// unknown prefix it must be followed by a CID or a key, because /docs/ipns/index.html is a page of a site.
func gatewayPath(segments []string) int {
	for i, segment := range segments {
		switch {
		case !isSpace(segment):
		case i == 0 || i >= 2 && segments[i-2] == "content": // the download routes
			return i
		case i+1 < len(segments):
			if root, err := rootOf(segment, segments[i+1]); err == nil && !api.IsDNSLink(root) {
				return i
			}
		}
	}
	return -1
}

func isKey(text string) bool {
	name, err := api.ParseIPNSName(text)
	return err == nil && !api.IsDNSLink(name)
}

// join returns the path whose first segment is a CID or a name.
func join(space string, segments []string) (api.Path, error) {
	switch {
	case len(segments) == 0:
		return "", errors.New("it ends before the CID or name")
	case slices.Contains(segments, ".."):
		return "", errors.New("its path has a segment '..', so it could name more than was reported")
	}
	root, err := rootOf(space, segments[0])
	if err != nil {
		return "", err
	}
	return api.Path(strings.Join(append([]string{root}, segments[1:]...), "/")), nil
}

// rootOf returns /ipfs/CID or /ipns/NAME in its canonical form.
func rootOf(space, text string) (string, error) {
	if space != "ipns" {
		id, err := api.DecodeCid(text)
		if err != nil || id.Type() != cid.Libp2pKey {
			return "/ipfs/" + id.String(), err
		}
	}
	if !isKey(text) {
		if !strings.Contains(text, ".") { // a subdomain gateway writes my-site.example as my--site-example
			text = strings.NewReplacer("--", "-", "-", ".").Replace(text)
		}
		if ascii, err := idna.Lookup.ToASCII(text); err == nil { // it refuses underscores, which DNSLink allows
			text = ascii
		}
	}
	return api.ParseIPNSName(text)
}
