package cluster

import (
	"cmp"
	"context"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Limits on the texts of a free-form audit record, in bytes.
const (
	maxAuditAction = 64
	maxAuditDetail = 1024 // a longer detail is cut
)

// Manage changes namespaces, API tokens or the audit log.
func (l Leader) Manage(ctx context.Context, req api.ManageRequest) (api.ManageResult, error) {
	if err := l.agreement.Leads(); err != nil {
		return api.ManageResult{}, err
	}
	cmd, err := l.manageCommand(req)
	if err != nil {
		return api.ManageResult{}, err
	}
	result, err := l.agreement.Propose(ctx, cmd)
	if err != nil {
		return api.ManageResult{}, err
	}
	return api.ManageResult{Namespace: result.Namespace(), Index: result.Index}, nil
}

func (l Leader) manageCommand(req api.ManageRequest) (agreement.Command, error) {
	put := state.PutNamespaceCommand{Name: req.Name, Change: req.Change, By: req.By, RequestID: req.RequestID, At: l.deps.Wall()}
	switch req.Op {
	case api.ManageCreateNamespace:
		put.Mode = state.PutCreate
	case api.ManageUpdateNamespace:
		put.Mode = state.PutUpdate
	case api.ManageImportNamespace:
		put.Mode, put.Created, put.Days = state.PutImport, req.Created, req.Days
	case api.ManageRemoveNamespace:
		return state.RemoveNamespaceCommand{Name: req.Name, By: req.By, RequestID: req.RequestID, At: put.At}, checkNamespaceChange(req)
	case api.ManagePutToken:
		return l.putToken(req)
	case api.ManageRemoveToken:
		return l.removeToken(req)
	case api.ManagePutWebhook, api.ManageRetryWebhook, api.ManageRemoveWebhook:
		return l.webhookCommand(req)
	case api.ManageAudit:
		if req.Name == "" || len(req.Name) > maxAuditAction {
			return nil, api.Errorf(api.CodeInvalid, "the action of an audit record must have 1 to %d bytes", maxAuditAction)
		}
		detail := strings.ToValidUTF8(req.Detail[:min(len(req.Detail), maxAuditDetail)], "")
		return state.AuditCommand{Action: req.Name, Detail: detail, By: req.By, RequestID: req.RequestID, At: put.At}, nil
	default:
		return nil, api.Errorf(api.CodeUnsupported, "the leader does not support the namespace or token operation %q; upgrade the leader", req.Op)
	}
	return put, checkNamespaceChange(req)
}

func checkNamespaceChange(req api.ManageRequest) error {
	if !req.By.May(api.ScopeAdmin) {
		return api.Errorf(api.CodeForbidden, "only administrators can change namespaces")
	}
	if req.Name == api.DefaultNamespace {
		return api.Errorf(api.CodeInvalid, "the default namespace always exists and has no quota; use another name")
	}
	return api.ValidateNamespace(req.Name)
}

func (l Leader) putToken(req api.ManageRequest) (agreement.Command, error) {
	if req.Token == nil || req.Token.ID == "" || req.Token.Hash == [32]byte{} {
		return nil, api.Errorf(api.CodeInvalid, "a token needs an ID and the hash of its secret")
	}
	token := *req.Token
	token.Namespace = cmp.Or(token.Namespace, api.DefaultNamespace)
	switch {
	case !req.By.May(api.ScopeAdmin) && (token.Upload == nil || token.Namespace != req.By.In() || !req.By.May(api.ScopeAdd)):
		return nil, api.Errorf(api.CodeForbidden, "only administrators can create tokens; creating an upload URL needs the 'add' scope in its namespace")
	case token.Scopes.ClusterWide() && token.Namespace != api.DefaultNamespace:
		return nil, api.Errorf(api.CodeInvalid, "only tokens of the default namespace can have the scopes metrics, node and admin")
	}
	return state.PutAPITokenCommand{Token: token, By: req.By, RequestID: req.RequestID, At: l.deps.Wall()}, l.checkURLCount(token)
}

// checkURLCount rejects a new upload URL beyond api.MaxUploadURLs. URLs that are being committed do not count yet.
func (l Leader) checkURLCount(token api.StoredToken) error {
	if token.Upload == nil || token.Namespace == api.DefaultNamespace {
		return nil
	}
	if count, err := l.deps.State.CountAPITokens(token.Namespace); err != nil || count < api.MaxUploadURLs {
		return err
	}
	if _, retried, err := l.deps.State.APIToken(token.ID); err != nil || retried {
		return err
	}
	return api.Errorf(api.CodeOverQuota, "namespace %s has reached the limit of %d unused upload URLs and tokens; "+
		"use some or wait until they expire, and create URLs with a shorter expiry", token.Namespace, api.MaxUploadURLs)
}

// removeToken returns the command that deletes an API token. It does so even if the token is gone,
// because the request may be a retry.
func (l Leader) removeToken(req api.ManageRequest) (agreement.Command, error) {
	token, exists, err := l.deps.State.APIToken(req.Name)
	if err != nil {
		return nil, err
	}
	cmd := state.RemoveAPITokenCommand{ID: req.Name, By: req.By, RequestID: req.RequestID, At: l.deps.Wall()}
	switch {
	case exists && !req.By.May(api.ScopeAdmin) && token.Namespace != req.By.In():
		return nil, api.Errorf(api.CodeNotFound, "no token has the ID %.64q; list the tokens with 'cluster-ctl token ls'", req.Name)
	case token.Upload != nil && req.By.Token == token.ID:
		cmd.Action = "upload_url_use"
	}
	return cmd, nil
}
