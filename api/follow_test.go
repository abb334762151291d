package api

import (
	"strings"
	"testing"
	"time"
)

func TestParseIPNSName(t *testing.T) {
	const id = "12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8"
	if key, err := ParseIPNSName("ipns://" + id); err != nil || !strings.HasPrefix(key, "/ipns/k51") || IsDNSLink(key) {
		t.Errorf("a peer ID: %q, %v", key, err)
	}
	if domain, err := ParseIPNSName("/ipns/Docs.Example.org./"); err != nil || domain != "/ipns/docs.example.org" || !IsDNSLink(domain) {
		t.Errorf("a domain: %q, %v", domain, err)
	}
	for _, text := range []string{"", "/ipns/", "localhost", "192.0.2.1", "a..test", "-a.test", "a b.test", "a.test/path", "a.test:53", "é.test",
		"/ipfs/" + id, id[:30], strings.Repeat("a", 64) + ".test", strings.Repeat("a.", 130) + "test"} {
		if name, err := ParseIPNSName(text); CodeOf(err) != CodeInvalid {
			t.Errorf("%q: %q, %v", text, name, err)
		}
	}
}

func FuzzParseIPNSName(f *testing.F) {
	f.Add("/ipns/Example.org.")
	f.Add("12D3KooWP9gHrt3fAnsRSUiFw2cvJMMR1AJfDoPCWvBNpPtc2mp8")
	f.Fuzz(func(t *testing.T, text string) {
		name, err := ParseIPNSName(text)
		if err != nil {
			return
		}
		if again, err := ParseIPNSName(name); err != nil || again != name || strings.Count(name, "/") != 2 {
			t.Errorf("%q gives %q, and then %q, %v", text, name, again, err)
		}
	})
}

func TestInvalidFollowSpecs(t *testing.T) {
	for _, spec := range []FollowSpec{
		{Keep: -1}, {Keep: MaxFollowKeep + 1}, {IntervalSeconds: -1}, {IntervalSeconds: 1 << 62}, {Pinset: true},
		{Options: PinOptions{Protect: true}}, {Options: PinOptions{Mode: ModeDirect}}, {Options: PinOptions{ExpireAt: time.Unix(1<<32, 0)}},
		{Options: PinOptions{Metadata: map[string]string{"holdfast-follow": "x"}}},
		{Options: PinOptions{Metadata: map[string]string{"long": strings.Repeat("x", maxFollowOptions)}}},
	} {
		spec.Name = "site.test"
		if _, err := spec.Normalized(); CodeOf(err) != CodeInvalid {
			t.Errorf("%+v: %v", spec, err)
		}
	}
}
