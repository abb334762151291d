package config

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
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
		prefix, err := netconf.ParseRange(strings.TrimSpace(text))
		if p.check(key, err); err == nil {
			ranges = append(ranges, prefix)
		}
	}
	return ranges, errors.Join(p...)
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
