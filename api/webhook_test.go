package api

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

func TestValidateNewWebhook(t *testing.T) {
	const url = "https://app.example/private"
	for want, webhooks := range map[string][]Webhook{
		"": {{URL: url, Namespace: "acme", Name: "ünïcode", Types: WebhookEventTypes()}, {URL: "HTTP://[2001:db8::1]:8080?a=%23"},
			{URL: url, AllNamespaces: true, Types: EventTypes()}, {URL: url + strings.Repeat("x", MaxWebhookURL-len(url))}},
		"an http or https URL": {{}, {URL: "app.example/private"}, {URL: "file:///private"}, {URL: "http:private"}, {URL: "http://:80/private"}, {URL: url + "%zz"}},
		"the limit is":         {{URL: url + strings.Repeat("x", MaxWebhookURL)}},
		"percent-encode":       {{URL: url + " x"}, {URL: url + "\r\nHost: x"}, {URL: "https://bücher.example/private"}},
		"user name":            {{URL: "https://ann:private@app.example"}},
		"fragment":             {{URL: url + "#"}},
		"port":                 {{URL: "http://app.example:0/private"}, {URL: "http://app.example:65536/private"}},
		"webhook name":         {{URL: url, Name: "a\x1b[2J"}, {URL: url, Name: "\xff"}, {URL: url, Name: strings.Repeat("x", 256)}},
		"unknown event type":   {{URL: url, Types: []EventType{"pin"}}, {URL: url, Types: []EventType{EventWebhookGap}}},
		"namespace default":    {{URL: url, Namespace: "acme", AllNamespaces: true}, {URL: url, Namespace: "acme", Types: []EventType{EventAlertStarted}}},
	} {
		for _, webhook := range webhooks {
			err := webhook.ValidateNew()
			if want == "" && err == nil {
				continue
			}
			if want == "" || !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "private") {
				t.Errorf("%.200v: got %v, want %q", webhook, err, want)
			}
		}
	}
}

// FuzzWebhookURL checks that a request can be made of every accepted URL, and that it carries no credentials.
func FuzzWebhookURL(f *testing.F) {
	f.Add("https://app.example:8443/a?b=c")
	f.Add("http://a@b/")
	f.Fuzz(func(t *testing.T, text string) {
		if validateWebhookURL(text) != nil {
			return
		}
		if r, err := http.NewRequest(http.MethodPost, text, nil); err != nil || r.URL.User != nil || r.URL.Hostname() == "" {
			t.Errorf("%q is accepted: %v", text, err)
		}
	})
}
