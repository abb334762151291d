package cluster

import (
	"cmp"
	"context"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Limits on the texts of a free-form audit record, in bytes.
const (
	maxAuditAction = 64
	maxAuditDetail = 1024 // a longer detail is cut
)

func (l Leader) commit(ctx context.Context, cmd agreement.Command) error {
	_, err := l.agreement.Propose(ctx, cmd)
	return err
}

func (l Leader) putNamespace(mode state.PutMode) operation.Handler[ops.NamespaceRequest, api.Namespace] {
	return func(ctx context.Context, req ops.NamespaceRequest) (api.Namespace, error) {
		if err := cmp.Or(checkSettings(req, mode), l.checkErasure(req.Change, mode)); err != nil {
			return api.Namespace{}, err
		}
		if codes := req.Change.ErasureAllowed; codes != nil {
			stored, err := defaultcode.ParseAllowed(cmp.Or(*codes, api.AnyErasure))
			if err != nil {
				return api.Namespace{}, err
			}
			req.Change.ErasureAllowed = &stored
		}
		cmd := state.PutNamespaceCommand{Mode: mode, Name: req.Name, Change: req.Change,
			By: caller.Of(ctx), RequestID: operation.RequestID(ctx), At: l.deps.Wall()}
		if mode == state.PutImport {
			cmd.Created, cmd.Days = req.Created, req.Days
		}
		result, err := l.agreement.Propose(ctx, cmd)
		if err != nil {
			return api.Namespace{}, err
		}
		return result.Namespace(), nil
	}
}

func (l Leader) removeNamespace(ctx context.Context, req ops.NamespaceRemoval) error {
	if err := checkChangeable(req.Name); err != nil {
		return err
	}
	return l.commit(ctx, state.RemoveNamespaceCommand{Name: req.Name, By: caller.Of(ctx), RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

// checkSettings refuses the settings that a namespace cannot have. The default one has only a trash and the erasure settings.
func checkSettings(req ops.NamespaceRequest, mode state.PutMode) error {
	ofDefault := api.NamespaceChange{TrashSeconds: req.Change.TrashSeconds, Erasure: req.Change.Erasure,
		ErasureMinSize: req.Change.ErasureMinSize, ErasureAllowed: req.Change.ErasureAllowed}
	switch seconds := req.Change.TrashSeconds; {
	case seconds != nil && *seconds > api.MaxTrashSeconds:
		return api.Errorf(api.CodeInvalid, "a trash cannot keep pins for %d seconds; the limit is ten years", *seconds)
	case req.Name != api.DefaultNamespace || ofDefault == api.NamespaceChange{} || mode == state.PutCreate:
		return checkChangeable(req.Name)
	case req.Change != ofDefault:
		return api.Errorf(api.CodeInvalid, "the trash and the erasure code are the only settings of the default namespace; omit the others")
	}
	return nil
}

// checkErasure refuses an erasure code that the cluster cannot store. An import may precede the other peers.
func (l Leader) checkErasure(change api.NamespaceChange, mode state.PutMode) error {
	var code api.Erasure
	if change.Erasure != nil && *change.Erasure != api.ErasureOff {
		code = *change.Erasure
	}
	if err := defaultcode.Check(code, *cmp.Or(change.ErasureMinSize, new(uint64))); err != nil || mode == state.PutImport {
		return err
	}
	members, err := l.deps.State.Members()
	if err == nil && len(members) < code.Width() {
		err = api.Errorf(api.CodeNotEnoughPeers, "erasure code %s needs %d peers, but the cluster has %d; add peers, or choose a code with fewer shards",
			code, code.Width(), len(members))
	}
	return err
}

func checkChangeable(namespace string) error {
	if namespace == api.DefaultNamespace {
		return api.Errorf(api.CodeInvalid, "the default namespace always exists and has no quota; use another name")
	}
	return api.ValidateNamespace(namespace)
}

func (l Leader) recordAudit(ctx context.Context, entry ops.AuditEntry) error {
	if entry.Action == "" || len(entry.Action) > maxAuditAction {
		return api.Errorf(api.CodeInvalid, "the action of an audit record must have 1 to %d bytes", maxAuditAction)
	}
	detail := strings.ToValidUTF8(entry.Detail[:min(len(entry.Detail), maxAuditDetail)], "")
	return l.commit(ctx, state.AuditCommand{Action: entry.Action, Detail: detail,
		By: caller.Of(ctx), RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

func (l Leader) putToken(ctx context.Context, token api.StoredToken) error {
	if token.ID == "" || token.Hash == [32]byte{} {
		return api.Errorf(api.CodeInvalid, "a token needs an ID and the hash of its secret")
	}
	by := caller.Of(ctx)
	token.Namespace = cmp.Or(token.Namespace, api.DefaultNamespace)
	switch {
	case !by.May(api.ScopeAdmin) && (token.Upload == nil || token.Namespace != by.In()):
		return api.Errorf(api.CodeForbidden, "only administrators can create tokens; creating an upload URL needs the 'add' scope in its namespace")
	case token.Scopes.ClusterWide() && token.Namespace != api.DefaultNamespace:
		return api.Errorf(api.CodeInvalid, "only tokens of the default namespace can have the scopes metrics, node and admin")
	}
	if err := l.checkURLCount(token); err != nil {
		return err
	}
	return l.commit(ctx, state.PutAPITokenCommand{Token: token, By: by, RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

// checkURLCount rejects a new upload URL beyond api.MaxUploadURLs. Download links do not count, nor
// do URLs that are being committed.
func (l Leader) checkURLCount(token api.StoredToken) error {
	if token.Upload == nil || token.Namespace == api.DefaultNamespace {
		return nil
	}
	if count, err := l.deps.State.CountAPITokens(token.Namespace); err != nil || count < api.MaxUploadURLs {
		return err
	}
	count := 0
	for other, err := range l.deps.State.APITokens(token.Namespace) {
		if err != nil || other.ID == token.ID { // a retry
			return err
		}
		if !other.IsDownloadLink() {
			count++
		}
	}
	if count < api.MaxUploadURLs {
		return nil
	}
	return api.Errorf(api.CodeOverQuota, "namespace %s has reached the limit of %d unused upload URLs and tokens; "+
		"use some or wait until they expire, and create URLs with a shorter expiry", token.Namespace, api.MaxUploadURLs)
}

// removeToken deletes an API token. It proposes that even if the token is gone,
// because the request may be a retry.
func (l Leader) removeToken(ctx context.Context, id string) error {
	by := caller.Of(ctx)
	token, exists, err := l.deps.State.APIToken(id)
	if err != nil {
		return err
	}
	cmd := state.RemoveAPITokenCommand{ID: id, By: by, RequestID: operation.RequestID(ctx), At: l.deps.Wall()}
	switch {
	case exists && !by.May(api.ScopeAdmin) && token.Namespace != by.In():
		return api.Errorf(api.CodeNotFound, "no token has the ID %.64q; list the tokens with 'cluster-ctl token ls'", id)
	case token.Upload != nil && by.Token == token.ID:
		cmd.Action = "upload_url_use"
	case exists:
		if err := l.checkRevocation(by, token); err != nil {
			return err
		}
	}
	return l.commit(ctx, cmd)
}
