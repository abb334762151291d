package cluster

import (
	"cmp"
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// This file translates between operations and the RPC methods that they had in earlier releases, for older
// peers and for programs that implement Remote. New operations need nothing here.

// byMethod forwards an operation that has its own method of Remote.
func byMethod[In, Out any](remote Remote, method func(Remote, context.Context, peer.ID, In) (Out, error)) operation.Fallback[In, Out] {
	return func(ctx context.Context, leader peer.ID, _ operation.Header, in In) (Out, uint64, error) {
		out, err := method(remote, ctx, leader, in)
		return out, 0, err
	}
}

func remoteRepair(remote Remote, ctx context.Context, leader peer.ID, _ operation.None) (api.Repair, error) {
	return remote.Repair(ctx, leader)
}

// TenancyRemote is a Remote that can forward changes to namespaces and API tokens. With any other
// Remote they work only on the leader.
type TenancyRemote interface {
	Manage(ctx context.Context, to peer.ID, in api.ManageRequest) (api.ManageResult, error)
}

// manageForm converts a request to and from an api.ManageRequest.
type manageForm[In any] struct {
	pack   func(In) api.ManageRequest
	unpack func(api.ManageRequest) In
}

var (
	namespaceForm = manageForm[ops.NamespaceRequest]{
		func(r ops.NamespaceRequest) api.ManageRequest {
			return api.ManageRequest{Name: r.Name, Change: r.Change, Created: r.Created, Days: r.Days}
		},
		func(m api.ManageRequest) ops.NamespaceRequest {
			return ops.NamespaceRequest{Name: m.Name, Change: m.Change, Created: m.Created, Days: m.Days}
		}}
	removalForm = manageForm[ops.NamespaceRemoval]{
		func(r ops.NamespaceRemoval) api.ManageRequest { return api.ManageRequest{Name: r.Name} },
		func(m api.ManageRequest) ops.NamespaceRemoval { return ops.NamespaceRemoval{Name: m.Name} }}
	tokenForm = manageForm[api.StoredToken]{
		func(token api.StoredToken) api.ManageRequest { return api.ManageRequest{Token: &token} },
		func(m api.ManageRequest) api.StoredToken { return *m.Token }}
	tokenIDForm = manageForm[string]{
		func(id string) api.ManageRequest { return api.ManageRequest{Name: id} },
		func(m api.ManageRequest) string { return m.Name }}
	auditForm = manageForm[ops.AuditEntry]{
		func(e ops.AuditEntry) api.ManageRequest { return api.ManageRequest{Name: e.Action, Detail: e.Detail} },
		func(m api.ManageRequest) ops.AuditEntry { return ops.AuditEntry{Action: m.Name, Detail: m.Detail} }}
	webhookForm = manageForm[api.StoredWebhook]{
		func(webhook api.StoredWebhook) api.ManageRequest { return api.ManageRequest{Webhook: &webhook} },
		func(m api.ManageRequest) api.StoredWebhook { return *m.Webhook }}
	webhookKeyForm = manageForm[ops.WebhookKey]{
		func(key ops.WebhookKey) api.ManageRequest {
			return webhookForm.pack(api.StoredWebhook{Webhook: api.Webhook{Namespace: key.Namespace, ID: key.ID}})
		},
		func(m api.ManageRequest) ops.WebhookKey {
			return ops.WebhookKey{Namespace: m.Webhook.Namespace, ID: m.Webhook.ID}
		}}

	manageCreateNamespace = managedAs(api.ManageCreateNamespace, ops.CreateNamespace, namespaceForm)
	manageUpdateNamespace = managedAs(api.ManageUpdateNamespace, ops.UpdateNamespace, namespaceForm)
	manageImportNamespace = managedAs(api.ManageImportNamespace, ops.ImportNamespace, namespaceForm)
	manageRemoveNamespace = managedAs(api.ManageRemoveNamespace, ops.RemoveNamespace, removalForm)
	managePutToken        = managedAs(api.ManagePutToken, ops.PutToken, tokenForm)
	manageRemoveToken     = managedAs(api.ManageRemoveToken, ops.RemoveToken, tokenIDForm)
	manageAudit           = managedAs(api.ManageAudit, ops.RecordAudit, auditForm)
	managePutWebhook      = managedAs(api.ManagePutWebhook, ops.PutWebhook, webhookForm)
	manageRetryWebhook    = managedAs(api.ManageRetryWebhook, ops.RetryWebhook, webhookKeyForm)
	manageRemoveWebhook   = managedAs(api.ManageRemoveWebhook, ops.RemoveWebhook, webhookKeyForm)
)

// managed is an operation that Cluster.Manage can carry. The only response that it can carry is a namespace.
type managed[In, Out any] struct {
	kind api.ManageOp
	op   operation.Op[In, Out]
	form manageForm[In]
}

func managedAs[In, Out any](kind api.ManageOp, op operation.Op[In, Out], form manageForm[In]) managed[In, Out] {
	return managed[In, Out]{kind, op, form}
}

func (m managed[In, Out]) via(remote Remote) operation.Fallback[In, Out] {
	return func(ctx context.Context, leader peer.ID, h operation.Header, in In) (out Out, index uint64, err error) {
		tenancy, ok := remote.(TenancyRemote)
		if !ok {
			return out, 0, api.Errorf(api.CodeUnsupported, "this peer cannot forward changes to namespaces; use the leader")
		}
		req := m.form.pack(in)
		req.Op, req.By, req.RequestID = m.kind, h.By, h.RequestID
		result, err := tenancy.Manage(ctx, leader, req)
		out, _ = any(result.Namespace).(Out)
		return out, result.Index, err
	}
}

func (m managed[In, Out]) serve(ctx context.Context, l Leader, req api.ManageRequest) (api.ManageResult, error) {
	out, index, err := m.op.Execute(ctx, l.operations, operation.Header{By: req.By, RequestID: req.RequestID}, m.form.unpack(req))
	if err != nil {
		return api.ManageResult{}, err
	}
	namespace, _ := any(out).(api.Namespace)
	return api.ManageResult{Namespace: namespace, Index: index}, nil
}

var manageHandlers = map[api.ManageOp]func(context.Context, Leader, api.ManageRequest) (api.ManageResult, error){
	api.ManageCreateNamespace: manageCreateNamespace.serve,
	api.ManageUpdateNamespace: manageUpdateNamespace.serve,
	api.ManageImportNamespace: manageImportNamespace.serve,
	api.ManageRemoveNamespace: manageRemoveNamespace.serve,
	api.ManagePutToken:        managePutToken.serve,
	api.ManageRemoveToken:     manageRemoveToken.serve,
	api.ManageAudit:           manageAudit.serve,
	api.ManagePutWebhook:      managePutWebhook.serve,
	api.ManageRetryWebhook:    manageRetryWebhook.serve,
	api.ManageRemoveWebhook:   manageRemoveWebhook.serve,
}

// Manage changes namespaces, API tokens, webhooks or the audit log.
func (l Leader) Manage(ctx context.Context, req api.ManageRequest) (api.ManageResult, error) {
	serve, known := manageHandlers[req.Op]
	if !known {
		return api.ManageResult{}, api.Errorf(api.CodeUnsupported, "the leader does not support the namespace or token operation %q; upgrade the leader", req.Op)
	}
	req.Token, req.Webhook = cmp.Or(req.Token, new(api.StoredToken)), cmp.Or(req.Webhook, new(api.StoredWebhook)) // the handlers refuse empty ones
	return serve(ctx, l, req)
}
