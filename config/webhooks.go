package config

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// WebhookRanges returns the address ranges of webhooks.allow. An error names every invalid entry.
func (c Config) WebhookRanges() ([]netip.Prefix, error) {
	return parseRanges("webhooks.allow", c.WebhooksAllow)
}

// parseRanges parses the entries of the setting key.
func parseRanges(key string, entries []string) ([]netip.Prefix, error) {
	var ranges []netip.Prefix
	var p problems
	for _, text := range entries {
		prefix, err := parseRange(strings.TrimSpace(text))
		if p.check(key, err); err == nil {
			ranges = append(ranges, prefix)
		}
	}
	return ranges, errors.Join(p...)
}

// parseRange parses a range in CIDR notation, or a single address.
func parseRange(text string) (netip.Prefix, error) {
	prefix, err := netip.ParsePrefix(text)
	if addr, notSingle := netip.ParseAddr(text); notSingle == nil && addr.Zone() == "" {
		prefix, err = addr.Prefix(addr.BitLen())
	}
	switch {
	case err != nil:
		return prefix, fmt.Errorf("%q is not an IP address or a range such as 10.1.0.0/16", text)
	case prefix.Addr().Is4In6():
		return prefix, fmt.Errorf("%s is an IPv4 address in IPv6 form; write it as IPv4", text)
	case prefix != prefix.Masked(): // 10.1.2.3/8 would open far more than the one host that it appears to name
		return prefix, fmt.Errorf("%s has bits set beyond its prefix length; use %s for the range, or %s for the one address",
			text, prefix.Masked(), prefix.Addr())
	}
	return prefix, nil
}

func (c Config) validateWebhooks() []error {
	if _, err := c.WebhookRanges(); err != nil {
		return []error{err}
	}
	return nil
}

func (c Config) webhookWarnings() (out []string) {
	ranges, _ := c.WebhookRanges() // Validate reports the error
	for _, local := range []struct{ prefix, reaches string }{
		{"127.0.0.0/8", "the services on this machine"},
		{"::1/128", "the services on this machine"},
		{"169.254.0.0/16", "link-local services, such as a cloud's metadata service"},
	} {
		if slices.ContainsFunc(ranges, netip.MustParsePrefix(local.prefix).Overlaps) {
			out = append(out, "webhooks.allow: everyone who can create a webhook can send POST requests to "+local.reaches)
		}
	}
	return slices.Compact(out)
}
