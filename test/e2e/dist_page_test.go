//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

const (
	linuxAgent   = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36"
	macAgent     = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15"
	windowsAgent = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36"
)

func TestDistributionPage(t *testing.T) {
	t.Parallel()
	program := findChromium(t)
	p := newCluster(t, 1, nil).peers[0]
	site, dir := newDistSite(t, p), writeRelease(t, "v0.1.0")
	site.publish(writeRelease(t, "v0.2.0-rc1"))
	result := site.publish(dir, "--title", "Downloads <b>& tools</b>")
	b := startBrowser(t, program, "")
	byPath := fmt.Sprintf("http://127.0.0.1:%d/ipfs/%s", p.ports.gateway, result.Root)
	bySubdomain := fmt.Sprintf("http://%s.ipns.localhost:%d/", strings.TrimPrefix(result.Name, "/ipns/"), p.ports.gateway)
	for _, url := range []string{byPath, bySubdomain} {
		for _, visitor := range []struct{ agent, processor, label, archive string }{
			{linuxAgent, "x86", "Linux", "linux-amd64.tar.gz"},
			{macAgent, "", "macOS", "darwin-arm64.tar.gz"},
			{windowsAgent, "x86", "Windows", "windows-amd64.zip"},
		} {
			b.visitAs(url, visitor.agent, visitor.processor)
			b.waitText(".button .label", "Download for "+visitor.label)
			name := "holdfast_v0.1.0_" + visitor.archive
			if want, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !bytes.Equal(b.download(".button", name), want) {
				t.Errorf("%s: the button for %s does not download %s (%v)", url, visitor.label, name, err)
			}
			b.check(nil, os.Remove(filepath.Join(b.downloads, name)))
		}
	}
	b.visitAs(bySubdomain, linuxAgent, "arm") // only the client hints tell
	b.waitText(".detected", "ARM64")
	b.waitText("h1", "Downloads <b>& tools</b>")
	evaluateInTab[int](b, `[...document.querySelectorAll('details')].filter(e => e.open = true).length`)
	for _, name := range []string{"SHA512SUMS", "SHA512SUMS.minisig"} { // the page's commands need exactly these names
		b.download(fmt.Sprintf("details a[download=%q]", name), name)
	}
	b.inspect("releases")
	b.visitAs(bySubdomain, macAgent, "x86")
	b.waitText(".action", "There is no download for this device.…")

	b.enableScript(false)
	b.visitAs(byPath, linuxAgent, "x86")
	if label, links := b.text(".button .label"), b.count(".platforms a"); label != "Choose a download" || links < 4 {
		t.Errorf("without script, the button says %q and %d platforms are offered", label, links)
	}
}

// visitAs opens a page with another user agent. Without a processor, the browser gives no client hints.
func (b *browserTab) visitAs(url, agent, processor string) {
	b.t.Helper()
	params := emulation.SetUserAgentOverrideParams{UserAgent: agent}
	if processor != "" {
		params.UserAgentMetadata = &emulation.UserAgentMetadata{Architecture: processor, Bitness: "64"}
	}
	runInTab(b, "set the user agent", chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetUserAgentOverride, params)
		return err
	}))
	b.open(url, http.StatusOK)
}
