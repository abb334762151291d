package follow

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// LookupTXT returns the TXT records of a fully qualified domain name.
type LookupTXT func(ctx context.Context, name string) ([]string, error)

// DNSServer returns a LookupTXT that queries only the DNS server at address, an IP address and port.
func DNSServer(address string) LookupTXT {
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	return resolver.LookupTXT
}

func errNoDNS(name string) error {
	return api.Errorf(api.CodeUnsupported, "%s is a DNSLink name, and a private peer does not query DNS for follows; "+
		"set follow.dns_server on all peers, or follow an IPNS key", name)
}

// lookupDNSLink returns the path in the DNSLink record of name, which is /ipns/DOMAIN. Tenants read its
// errors, so they quote neither other TXT records nor the address of the DNS server.
func (d *Deps) lookupDNSLink(ctx context.Context, name string) (api.Path, error) {
	if d.DNS == nil {
		return "", errNoDNS(name)
	}
	host := "_dnslink." + strings.TrimPrefix(name, "/ipns/")
	texts, err := d.DNS(ctx, host+".") // the final dot rules out the machine's search domains
	var failure *net.DNSError
	if err != nil && (!errors.As(err, &failure) || !failure.IsNotFound) {
		d.Logger.Debug("DNSLink lookup failed", "name", host, "err", err)
		return "", api.Errorf(api.CodeUnavailable, "the DNS lookup of %s failed or timed out", host)
	}
	for _, text := range slices.Sorted(slices.Values(texts)) { // the order in a response varies
		if link, ok := strings.CutPrefix(text, "dnslink="); ok && (strings.HasPrefix(link, "/ipfs/") || strings.HasPrefix(link, "/ipns/")) {
			return api.Path(strings.TrimSpace(link)), nil
		}
	}
	return "", api.Errorf(api.CodeNotFound, "%s has no TXT record of the form dnslink=/ipfs/CID or dnslink=/ipns/NAME", host)
}
