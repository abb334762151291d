package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// option is a checkbox of a form.
type option struct {
	Value, Help string
	Checked     bool
}

type tokensData struct {
	Rows           []api.Token
	Pager          pager
	Filter, Target namespaceChoice // of the list, and of a new token
	Scopes         []option
	Created        api.Token // the token that this request created, with its secret
	Own            api.Token // the caller's, unless it is an administrator or on another page
	Open           bool      // the peer needs no credentials
}

func (v *request) tokens() error { return v.showTokens(api.Token{}) }

func (v *request) showTokens(created api.Token) error {
	ctx, cancel := v.context()
	defer cancel()
	rows, links, err := numberedPage(v, v.client.Tokens(ctx, v.namespaceOrAll()))
	if err != nil && created.Secret == "" { // the secret can be shown only now, so show it even without the list
		return err
	}
	data := tokensData{Rows: rows, Pager: links, Created: created, Filter: v.chooseNamespace(ctx, v.namespaceOrAll(), true)}
	_, data.Open = v.Sessions.Methods()
	data.Target = data.Filter
	data.Target.All, data.Target.Selected = false, cmp.Or(v.field("namespace"), v.namespace())
	if i := slices.IndexFunc(rows, func(t api.Token) bool { return t.ID == v.caller.Token }); i >= 0 && !v.may(api.ScopeAdmin) {
		data.Own = rows[i]
	}
	help := map[api.Scope]string{
		api.ScopeRead: "List pins, read content", api.ScopePin: "Pin CIDs", api.ScopeUnpin: "Unpin CIDs", api.ScopeAdd: "Upload content",
		api.ScopePurge:   "Empty the trash",
		api.ScopeWebhook: "Manage webhooks", api.ScopeMetrics: "Read metrics and alerts", api.ScopeNode: "Use the IPFS node",
		api.ScopeName: "Manage IPNS names", api.ScopeToken: "Manage tokens with no more rights",
		api.ScopeAdmin: "Everything, in every namespace"}
	for _, scope := range api.AllScopes() {
		if !v.may(scope) || scope == api.ScopeToken && !v.may(api.ScopeAdmin) {
			continue
		}
		checked := scope == api.ScopeRead
		if v.problem != nil {
			checked = slices.Contains(v.r.PostForm["scope"], string(scope))
		}
		data.Scopes = append(data.Scopes, option{string(scope), help[scope], checked})
	}
	return render(v, view{Template: "tokens", Title: "Tokens", Section: "tokens",
		Address: withParams("/ui/tokens", "namespace", v.query.Get("namespace"))}, data)
}

func (v *request) createToken() (err error) {
	ctx, cancel := v.context()
	defer cancel()
	token := api.Token{Name: v.field("name"), Namespace: v.field("namespace")}
	if !v.may(api.ScopeAdmin) {
		token.Namespace = cmp.Or(token.Namespace, v.caller.In())
	}
	if token.Scopes, err = api.ParseScopes(strings.Join(v.r.PostForm["scope"], ",")); err != nil {
		return err
	}
	if text := v.field("expire-in"); text != "" {
		lifetime, err := syntax.Duration(text)
		if err != nil {
			return api.Errorf(api.CodeInvalid, "invalid lifetime: %w", err)
		}
		token.ExpiresAt = v.Wall().Add(lifetime)
	}
	if token, err = v.client.CreateToken(ctx, token); err != nil {
		return err
	}
	return v.showTokens(token)
}

func (v *request) revokeToken() error {
	ctx, cancel := v.context()
	defer cancel()
	if err := v.client.RevokeToken(ctx, v.r.PathValue("id")); err != nil {
		return err
	}
	return v.redirect(withParams("/ui/tokens", "namespace", v.query.Get("namespace")), "token-revoke")
}
