package follow

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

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

// noDNSLinkError is the answer of DNS that a domain has no DNSLink, as opposed to a failure of the lookup.
type noDNSLinkError struct{ error }

func (e noDNSLinkError) Unwrap() error { return e.error }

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
	link, err := parseDNSLink(ctx, name, texts)
	switch {
	case errors.Is(err, namesys.ErrMultipleDNSLinkRecords):
		return "", api.Errorf(api.CodeInvalid, "%s has several valid DNSLink records; its owner must remove all but one", host)
	case err != nil && slices.ContainsFunc(texts, func(text string) bool { return strings.HasPrefix(text, "dnslink=") }):
		return "", api.Errorf(api.CodeInvalid, "the DNSLink record of %s is not a valid path; its owner must write dnslink=/ipfs/CID or dnslink=/ipns/NAME", host)
	case err != nil:
		return "", noDNSLinkError{api.Errorf(api.CodeNotFound, "%s has no TXT record of the form dnslink=/ipfs/CID or dnslink=/ipns/NAME", host)}
	}
	return link, nil
}

// parseDNSLink chooses among the TXT records of a name with boxo's resolver, so that a follow pins what
// gateways serve.
func parseDNSLink(ctx context.Context, name string, texts []string) (api.Path, error) {
	from, err := path.NewPath(name)
	if err != nil {
		return "", err
	}
	var records []string
	for _, text := range texts {
		if text = strings.TrimSpace(text); !slices.Contains(records, text) {
			records = append(records, text)
		}
	}
	resolver := namesys.NewDNSResolver(func(context.Context, string) ([]string, error) { return records, nil })
	result, err := resolver.Resolve(context.WithoutCancel(ctx), from, namesys.ResolveWithDepth(1))
	if err != nil && !errors.Is(err, namesys.ErrResolveRecursion) { // the caller resolves the next name
		return "", err
	}
	return api.Path(result.Path.String()), nil
}
