package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestWebhookRanges(t *testing.T) {
	c := New()
	if ranges, err := c.WebhookRanges(); len(ranges) > 0 || err != nil {
		t.Errorf("by default: %v, %v", ranges, err)
	}
	c.WebhooksAllow = []string{"10.1.0.0/16", " 192.168.1.5", "fd00::/8"}
	if ranges, err := c.WebhookRanges(); fmt.Sprint(ranges) != "[10.1.0.0/16 192.168.1.5/32 fd00::/8]" || err != nil || len(c.webhookWarnings()) > 0 {
		t.Errorf("%v, %v; warnings %q", ranges, err, c.webhookWarnings())
	}
	c.WebhooksAllow = []string{"0.0.0.0/0", "::1"}
	if warnings := c.webhookWarnings(); len(warnings) != 2 {
		t.Errorf("warnings %q", warnings)
	}
	for text, want := range map[string]string{"true": "not an IP address", "*": "not an IP address", "localhost": "not an IP address",
		"10.0.0.0/33": "not an IP address", "fe80::1%eth0": "not an IP address", "10.1.2.3/8": "use 10.0.0.0/8", "::ffff:10.0.0.0/104": "as IPv4"} {
		c.WebhooksAllow = []string{text}
		if err := errors.Join(c.Validate()...); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "webhooks.allow") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
