//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// browserTimeout bounds one step in the browser on a busy machine.
const browserTimeout = 40 * time.Second

// browserTab is a tab of headless Chromium. Any failed step fails the test.
type browserTab struct {
	t *testing.T
	// step returns the context for one step in the tab, which ends after browserTimeout.
	step      func() (context.Context, context.CancelFunc)
	base      string // URL to which paths are relative
	downloads string // directory of the downloaded files
	shots     int
}

// findChromium returns the browser's program, or skips the test.
func findChromium(t *testing.T) string {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	fmt.Print("\n*** NOT TESTED: the dashboard in a browser. Install the package chromium\n\n")
	fixture.Missing(t, "Chromium is not installed")
	return ""
}

// startBrowser starts a browser that by default reaches only 127.0.0.1. The test fails if a page logs an
// error, throws an exception or violates its Content-Security-Policy.
func startBrowser(t *testing.T, program, base string, more ...chromedp.ExecAllocatorOption) *browserTab {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.DisableGPU,
		chromedp.NoSandbox, // the sandbox needs privileges that containers lack
		chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE *.localhost"),
		chromedp.Flag("hide-scrollbars", true), chromedp.WSURLReadTimeout(browserTimeout))
	allocator, stopBrowser := chromedp.NewExecAllocator(context.Background(), append(options, more...)...)
	ctx, closeTab := chromedp.NewContext(allocator)
	b := &browserTab{t: t, base: base, downloads: t.TempDir(),
		step: func() (context.Context, context.CancelFunc) { return context.WithTimeout(ctx, browserTimeout) }}
	var console sync.WaitGroup
	t.Cleanup(func() {
		closeTab()
		stopBrowser()
		console.Wait()
	})
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", program, err)
	}
	messages := chromedp.Console(ctx)
	console.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			// The network log has the error statuses and refused connections that the test causes.
			if m.Source == "network" && !strings.Contains(m.URL, "/static/") {
				continue
			}
			if m.Type == chromedp.ConsoleError || m.Type == chromedp.ConsoleWarning || m.IsException() {
				t.Errorf("console of %s: %s", m.URL, m)
			}
		}
	})
	b.check(chromedp.CallBrowser(ctx, cdpbrowser.SetDownloadBehavior,
		cdpbrowser.SetDownloadBehaviorParams{Behavior: cdpbrowser.SetDownloadBehaviorBehaviorAllow, DownloadPath: b.downloads}))
	b.resize(desktopWidth)
	return b
}

func (b *browserTab) check(_ any, err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func runInTab[T any](b *browserTab, what string, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := b.step()
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		b.t.Fatalf("%s: %v", what, err)
	}
	return result
}

// callInTab sends a command that chromedp has no action for.
func callInTab[P, R any](b *browserTab, command cdp.Command[P, R], params P) {
	b.t.Helper()
	ctx, cancel := b.step()
	defer cancel()
	b.check(chromedp.Call(ctx, command, params))
}

func evaluateInTab[T any](b *browserTab, expression string) T {
	b.t.Helper()
	return runInTab(b, expression, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// open loads a page and checks its status.
func (b *browserTab) open(path string, status int64) {
	b.t.Helper()
	b.load(path, status, chromedp.Navigate(b.base+path))
}

// follow clicks a link or button that loads a page, and checks that page's status.
func (b *browserTab) follow(selector string, status int64) {
	b.t.Helper()
	b.load(selector, status, chromedp.Click(chromedp.CSS(selector)))
}

func (b *browserTab) load(what string, status int64, action chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := b.step()
	defer cancel()
	response, err := chromedp.RunResponse(ctx, action)
	if err != nil {
		b.t.Fatalf("%s: %v", what, err)
	}
	if response.Status != status {
		b.t.Fatalf("%s: status %d, want %d:\n%s", what, response.Status, status, b.text("main"))
	}
}

func (b *browserTab) click(selector string) {
	b.t.Helper()
	runInTab(b, "click "+selector, chromedp.Click(chromedp.CSS(selector)))
}

// fill sets the value of a form field.
func (b *browserTab) fill(selector, value string) {
	b.t.Helper()
	evaluateInTab[string](b, fmt.Sprintf("document.querySelector(%q).value = %q", selector, value))
}

func textExpression(selector string) string {
	return fmt.Sprintf("[...document.querySelectorAll(%q)].map(e => e.innerText.trim()).join('\\n')", selector)
}

// text returns the visible text of the matching elements, one per line.
func (b *browserTab) text(selector string) string {
	b.t.Helper()
	return evaluateInTab[string](b, textExpression(selector))
}

func (b *browserTab) count(selector string) int {
	b.t.Helper()
	return evaluateInTab[int](b, fmt.Sprintf("document.querySelectorAll(%q).length", selector))
}

// waitText waits until the text of the matching elements is want or, if want ends in "…", contains the rest.
func (b *browserTab) waitText(selector, want string) {
	b.t.Helper()
	part, partial := strings.CutSuffix(want, "…")
	eventually(b.t, browserTimeout, "the text of "+selector, func(context.Context) error {
		ctx, cancel := b.step()
		defer cancel()
		got, err := chromedp.Run(ctx, chromedp.Evaluate[string](textExpression(selector))) // fails during a reload
		if err == nil && got != want && !(partial && strings.Contains(got, part)) {
			err = fmt.Errorf("it is %q, want %q", got, want)
		}
		return err
	})
}

// drop drags files and directories from the disk onto the page.
func (b *browserTab) drop(paths ...string) {
	b.t.Helper()
	data := &input.DragData{Items: []*input.DragDataItem{}, Files: paths, DragOperationsMask: 1}
	for _, step := range []input.DispatchDragEventType{
		input.DispatchDragEventTypeDragEnter, input.DispatchDragEventTypeDragOver, input.DispatchDragEventTypeDrop} {
		callInTab(b, input.DispatchDragEvent, input.DispatchDragEventParams{Type: step, X: 400, Y: 250, Data: data})
	}
}

// download clicks a link and returns the content of the file that the browser saves.
func (b *browserTab) download(selector, name string) (content []byte) {
	b.t.Helper()
	b.click(selector)
	eventually(b.t, browserTimeout, "the download of "+name, func(context.Context) (err error) {
		if content, err = os.ReadFile(filepath.Join(b.downloads, name)); err == nil && len(content) == 0 {
			err = fmt.Errorf("%s is empty", name)
		}
		return err
	})
	return content
}

func (b *browserTab) enableScript(enabled bool) {
	b.t.Helper()
	callInTab(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !enabled})
}

const (
	desktopWidth = 1280
	phoneWidth   = 375
)

func (b *browserTab) resize(width int64) {
	b.t.Helper()
	runInTab(b, "resize", chromedp.EmulateViewport(width, 760))
}

// preferScheme sets the colour scheme of the operating system.
func (b *browserTab) preferScheme(scheme string) {
	b.t.Helper()
	callInTab(b, emulation.SetEmulatedMedia,
		emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// screenshot saves the entire page in both themes, if E2E_SCREENSHOTS names a directory.
func (b *browserTab) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv("E2E_SCREENSHOTS")
	if dir == "" {
		return
	}
	b.check(nil, os.MkdirAll(dir, 0o755))
	for _, scheme := range []string{"dark", "light"} {
		b.preferScheme(scheme)
		image := runInTab(b, "screenshot", chromedp.FullScreenshot(100))
		b.check(nil, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%02d-%s-%s.png", b.shots, name, scheme)), image, 0o644))
	}
}

// inspect checks what must hold for every page: names stay text, controls have labels, the page is
// small, and it fits the width of a desktop and of a phone.
func (b *browserTab) inspect(name string) {
	b.t.Helper()
	b.shots++
	if n := b.count("main img:not([src^='/ui/static/']), body script, [onerror], marquee"); n > 0 {
		b.t.Errorf("%s: %d elements came from a name", name, n)
	}
	if unnamed := evaluateInTab[string](b, `[...document.querySelectorAll('a, button, input:not([type=hidden]), select, textarea')]
		.filter(e => !e.textContent.trim() && !e.ariaLabel && !e.labels?.length).map(e => e.outerHTML).join()`); unnamed != "" {
		b.t.Errorf("%s has controls without a label: %s", name, unnamed)
	}
	if size := evaluateInTab[int](b, `performance.getEntriesByType('navigation')[0].decodedBodySize`); size == 0 || size > 100_000 {
		b.t.Errorf("%s has %d bytes", name, size)
	}
	for _, screen := range []struct {
		name  string
		width int64
	}{{"phone", phoneWidth}, {"desktop", desktopWidth}} {
		b.resize(screen.width)
		if excess := evaluateInTab[int](b, `Math.max(...[...document.querySelectorAll('html, .card')].map(e => e.scrollWidth - e.clientWidth))`); excess > 0 {
			b.t.Errorf("%s is %d pixels too wide for a %s", name, excess, screen.name)
		}
		b.screenshot(name + "-" + screen.name)
	}
}
