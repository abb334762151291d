package dist

import (
	"regexp"
	"strings"
	"testing"
)

func TestPageKeepsTextAndHasRelativeLinks(t *testing.T) {
	const markup = "<marquee>x</marquee>"
	s := newStore()
	p := publicationOf(t, map[string]string{linuxArchive: tarOf("tool/tool", ""), "tool_1.0.0~rc1+b1_amd64.deb": "",
		"product.json": strings.ReplaceAll(`{"name": "M", "description": "M", "owner": "M", "license": "M"}`, "M", markup),
		"CHANGELOG.md": "## 1.0.0\n\n" + markup + " [a](https://example.com) ![b](https://example.com/b.png)\n"})
	p.Title = markup
	s.publish(t, p)
	page := s.text(t, indexFile)
	if strings.Contains(page, "<marquee") || strings.Contains(page, "example.com") || strings.Count(page, "&lt;marquee&gt;x") != 8 {
		t.Errorf("the page is\n%s", page)
	}
	for _, link := range regexp.MustCompile(`(?:href|src)="([^"#:]+?)/?["?]`).FindAllStringSubmatch(page, -1) {
		if _, err := s.Stat(t.Context(), fakeName+"/"+strings.ReplaceAll(link[1], "&#43;", "+")); err != nil {
			t.Errorf("the link %s: %v", link[1], err)
		}
	}
}

func TestChangesOf(t *testing.T) {
	const changelog = "# Changelog\n\n## Unreleased\nsoon\n## 1.0.0-rc1\nrc\n## [1.0.0] - 2030-01-31\n### Fixed\n```\n# a comment\n```\n## v0.9.0\nold\n"
	for version, want := range map[string]string{
		"v1.0.0": "## [1.0.0] - 2030-01-31\n### Fixed\n```\n# a comment\n```", "v0.9.0": "## v0.9.0\nold", "v2.0.0": "## Unreleased\nsoon",
	} {
		if got := changesOf(changelog, version); got != want {
			t.Errorf("%s: %q, want %q", version, got, want)
		}
	}
	if long := changesOf(strings.Repeat("a line\n", maxChanges), "v1.0.0"); len(long) > maxChanges+10 || !strings.HasSuffix(long, "…") {
		t.Errorf("a long changelog gives %d bytes", len(long))
	}
}

func TestChangelogStyles(t *testing.T) {
	for _, c := range []struct{ before, section, after string }{
		{"Changelog\n=========\n\nUnreleased\n----------\n\n- Not shipped yet\n", "v1.0.0\n------\n\n- First release", ""},
		{"1.1.0\n=====\nnew\n", "1.0.0 / 2030-01-31\n===\n\nFixed\n-----\n- a\n---\n- b", "0.9.0\n=====\nold"},
		{"1.1.0\n~~~~~\nnew\n", "1.0.0\n~~~~~\na", "0.9.0\n~~~~~\nold"},
		{"## 2.0.0\n### Upgrading from 1.0.0", "## Tool V1.0.0\n~~~\n# a comment\n~~~\n### Go 1.22\n1.5 (or later) is needed", "## 0.9.0"},
		{"## [1.0.1](https://example.com/1.0.0/1.0.1)", "# [1.0.0](https://example.com) (2030-01-31)\n### Fixes", "## [0.9.1](https://example.com) (2030-01-01)"},
		{"# Changes\n**v1.1.0**\n- new", "**v1.0.0**\n- a", "**v0.9.0**\n- old"},
		{"Version 1.1.0 (2030-02-01)\n * new", "Version 1.0.0 (2030-01-31)\n2.5 times as fast", "Version 0.9.0:\n * old"},
		{"tool (1.1.0) stable; urgency=low", "tool (1.0.0) stable; urgency=low\n  * a", "tool (0.9.0) stable; urgency=low"},
	} {
		if got := changesOf(c.before+"\n"+c.section+"\n\n"+c.after, "v1.0.0"); got != c.section {
			t.Errorf("got %q, want %q", got, c.section)
		}
	}
}
