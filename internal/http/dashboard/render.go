package dashboard

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

// view says how to show a page.
type view struct {
	Template string
	Title    string
	Section  string // name of the current menu entry
	Live     bool   // the script reloads the content every few seconds
	// Address is the URL that shows this page again, if the request was a form. The script puts it in the
	// address bar, so that reloading does not repeat the form.
	Address string
}

// frame is what every template can use besides its data.
type frame struct {
	view
	Admitted  bool
	Caller    api.Caller
	LoggedIn  bool // the browser has a session cookie
	Menu      []menuGroup
	PeerName  string
	Version   string
	Gateway   *Gateway
	Assets    string // version of the static files
	Theme     string
	Here      string // URL to return to after changing the theme or logging in
	Notice    string
	Warnings  []string   // from the API
	Problem   *api.Error // why the submitted form failed
	Query     url.Values
	Submitted url.Values // the form that failed
}

// May reports whether the caller has a scope.
func (f frame) May(scope api.Scope) bool { return f.Admitted && f.Caller.May(scope) }

// Value returns what a form field should show: the submitted text after a failure, or else initial.
func (f frame) Value(field, initial string) string {
	if f.Submitted.Has(field) {
		return f.Submitted.Get(field)
	}
	return initial
}

// render writes a page. It builds all of it first, so that a failure still gets an error page.
func render[T any](v *request, how view, data T) error {
	status := http.StatusOK
	if v.problem != nil {
		status = v.problem.Code.HTTPStatus()
	}
	return renderWithStatus(v, status, how, data)
}

func renderWithStatus[T any](v *request, status int, how view, data T) error {
	f := frame{view: how, Admitted: v.admitted, Caller: v.caller, LoggedIn: v.Sessions.Present(v.r), Menu: v.menu(), Warnings: v.warnings.list(),
		Assets: v.assets().version, Theme: v.theme(), Here: v.here(), Notice: noticeText(v.query.Get("done")), Problem: v.problem, Query: v.query}
	if v.admitted {
		f.PeerName, f.Version, f.Gateway = v.PeerName, v.Version, v.Gateway()
	}
	if v.r.Method == http.MethodPost {
		f.Live, f.Here = false, localURL(how.Address)
	} else {
		f.Address = ""
	}
	if v.problem != nil {
		f.Submitted = v.r.PostForm
	}
	var out bytes.Buffer
	if err := v.assets().pages[how.Template].Execute(&out, struct {
		frame
		Data T
	}{f, data}); err != nil {
		v.Logger.Error("cannot render a page", "template", how.Template, "error", err)
		return api.Errorf(api.CodeInternal, "the page cannot be rendered; the peer's log has the reason")
	}
	page := forwarded.RewriteLinks(v.r, out.Bytes(), "ui/", "href", "src", "action", "data-address")
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.Header().Set("Content-Length", strconv.Itoa(len(page)))
	v.w.WriteHeader(status)
	_, _ = v.w.Write(page) // fails only if the browser has disconnected
	return nil
}

// fail shows the error page, or the login page if the credentials are missing or no longer valid.
func (v *request) fail(cause error) {
	err := describeError(cause)
	var failed error
	if err.Code == api.CodeUnauthorized {
		failed = v.requireLogin(err)
	} else {
		how := view{Template: "error", Title: errorTitle(err.Code), Live: err.Code.HTTPStatus() == http.StatusServiceUnavailable}
		v.problem = nil
		failed = renderWithStatus(v, err.Code.HTTPStatus(), how, err)
	}
	if failed != nil {
		http.Error(v.w, err.Message, err.Code.HTTPStatus())
	}
}

// describeError returns an error as the pages show it.
func describeError(cause error) *api.Error {
	if errors.Is(cause, context.DeadlineExceeded) && api.CodeOf(cause) != api.CodeUnknownOutcome {
		return api.Errorf(api.CodeUnavailable, "The cluster did not respond in time. A peer or the leader may be down.")
	}
	err := *api.AsError(cause)
	for _, prefix := range []string{"unauthorized: ", "forbidden: "} {
		err.Message = strings.TrimPrefix(err.Message, prefix)
	}
	err.Message = sentence(err.Message)
	return &err
}

func errorTitle(code api.Code) string {
	switch code {
	case api.CodeNotFound:
		return "Not found"
	case api.CodeForbidden:
		return "Not allowed"
	case api.CodeInvalid, api.CodeTooLarge:
		return "Invalid request"
	case api.CodeRateLimited:
		return "Too many requests"
	case api.CodeUnavailable, api.CodeNoLeader:
		return "Temporarily unavailable"
	case api.CodeUnsupported:
		return "Not supported"
	}
	return "The request failed"
}

// noticeText returns the message after a successful action. A URL names it by a key, so that a link
// cannot put words on the page.
func noticeText(key string) string {
	return map[string]string{
		"drain":             "The drain has started.",
		"drain-cancel":      "The drain was cancelled. The peer keeps the pins that it still has.",
		"maintenance":       "Maintenance has begun.",
		"maintenance-end":   "Maintenance has ended.",
		"rebalance":         "The rebalance has started.",
		"rebalance-cancel":  "The rebalance was cancelled.",
		"pin":               "The pin was accepted.",
		"retry":             "The holders were asked to retry.",
		"link-revoke":       "The download link was revoked.",
		"unpin":             "The pin was removed.",
		"trash-restore":     "The pins were restored.",
		"trash-purge":       "The trash was emptied.",
		"namespace-create":  "The namespace was created. It needs a token before a client can use it.",
		"namespace-update":  "The settings were saved.",
		"namespace-remove":  "The namespace was removed.",
		"namespace-suspend": "The namespace was suspended.",
		"namespace-resume":  "The namespace was resumed.",
		"token-revoke":      "The token was revoked.",
		"name-create":       "The name was created.",
		"name-publish":      "The name was published.",
		"name-remove":       "The name was removed. Its targets stay pinned until their records expire.",
		"name-adopt":        "The cluster now owns the name, and the node has deleted its key.",
		"pinset-rekey":      "The pinset has a new name. Give it to the followers.",
		"webhook-retry":     "The failed messages will be sent again now.",
		"webhook-remove":    "The webhook was removed.",
		"webhook-delivered": "The endpoint accepted the test event.",
		"backup-run":        "The backup was requested.",
		"deny":              "The CID is denied.",
		"deny-remove":       "The rule was removed.",
		"deny-unpin":        "All claims were removed.",
		"logout":            "You have logged out.",
	}[key]
}
