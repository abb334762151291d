package state

import (
	"bytes"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// runWebhookCommand is run for the operations on webhooks.
func (t *tx) runWebhookCommand(c *statepb.Command) (Result, error) {
	switch op := c.Op.(type) {
	case *statepb.Command_PutWebhook:
		return once(t, op.PutWebhook, "put webhook "+string(op.PutWebhook.Id), t.putWebhook)
	case *statepb.Command_RetryWebhook:
		return once(t, op.RetryWebhook, "retry webhook "+string(op.RetryWebhook.Id), t.retryWebhook)
	case *statepb.Command_RemoveWebhook:
		return once(t, op.RemoveWebhook, "remove webhook "+string(op.RemoveWebhook.Id), t.removeWebhook)
	case *statepb.Command_WebhookProgress:
		return t.webhookProgress(op.WebhookProgress)
	}
	return Result{}, fmt.Errorf("command has an unknown operation")
}

func (t *tx) putWebhook(op *statepb.PutWebhookOp) (Result, error) {
	namespace, id := string(op.Namespace), string(op.Id)
	switch {
	case id == "" || bytes.IndexByte(op.Id, 0) >= 0 || len(op.Target.Url) == 0 || len(op.Target.Secret) == 0 || len(op.Target.Types) == 0:
		return reject(api.CodeInvalid, "a webhook needs an ID, a URL, a secret and event types"), nil
	case !t.namespaces.exists(namespace):
		return Result{Err: unknownNamespace(namespace)}, nil
	}
	existing, err := t.records.withPrefix(layout.Scope(layout.PrefixWebhook, namespace))
	key := layout.WebhookKey(namespace, id)
	switch {
	case err != nil:
		return Result{}, err
	case existing[string(key)] != nil:
		return reject(api.CodeConflict, "another webhook has the ID %.64q", id), nil
	case len(existing) >= int(op.Limit):
		return reject(api.CodeOverQuota, "namespace %s has %d webhooks, which is the limit; remove one with 'cluster-ctl webhook rm'",
			namespace, len(existing)), nil
	}
	status := &statepb.WebhookStatus{CursorIndex: t.meta.LastEvent, CursorPosition: t.meta.LastEventPosition}
	if earlier := len(t.events.events); earlier > 0 {
		status.CursorIndex, status.CursorPosition = t.index, uint32(earlier-1)
	}
	t.meta.WebhookRevision = t.index
	t.audit.add(op.By, namespace, op.At, nil, op.Detail)
	return Result{}, t.records.replace(key, nil, marshal(&statepb.Webhook{Target: op.Target, Status: status, Revision: t.index}))
}

// storedWebhook returns a webhook and its stored value. Both are nil if there is no such webhook.
func (t *tx) storedWebhook(namespace, id []byte) (*statepb.Webhook, []byte, error) {
	value, err := t.records.get(layout.WebhookKey(string(namespace), string(id)))
	if value == nil || err != nil {
		return nil, nil, err
	}
	webhook, err := layout.DecodeWebhook(value)
	return webhook, value, err
}

func unknownWebhook(id []byte) Result {
	return reject(api.CodeNotFound, "no webhook has the ID %.64q; list the webhooks with 'cluster-ctl webhook ls'", id)
}

func (t *tx) retryWebhook(op *statepb.WebhookOp) (Result, error) {
	webhook, value, err := t.storedWebhook(op.Namespace, op.Id)
	if webhook == nil {
		return unknownWebhook(op.Id), err
	}
	namespace, id := string(op.Namespace), string(op.Id)
	failures, err := t.records.withPrefix(layout.WebhookFailureKey(namespace, id, ""))
	if err != nil {
		return Result{}, err
	}
	status := webhook.Status
	for key, old := range failures {
		var failure statepb.WebhookFailure
		if err := failure.UnmarshalVTUnsafe(old); err != nil {
			return Result{}, fmt.Errorf("decode a failed delivery of webhook %s: %w", id, err)
		}
		if failure.NextAttempt == nil && status.Abandoned > 0 {
			status.Abandoned--
		}
		failure.NextAttempt = &op.At
		if err := t.records.replace([]byte(key), old, marshal(&failure)); err != nil {
			return Result{}, err
		}
	}
	status.State, status.Retrying = statepb.WebhookStatus_ACTIVE, uint64(len(failures))
	webhook.Revision, t.meta.WebhookRevision = t.index, t.index
	t.audit.add(op.By, namespace, op.At, nil, op.Id)
	return Result{}, t.records.replace(layout.WebhookKey(namespace, id), value, marshal(webhook))
}

func (t *tx) removeWebhook(op *statepb.WebhookOp) (Result, error) {
	webhook, value, err := t.storedWebhook(op.Namespace, op.Id)
	if webhook == nil {
		return unknownWebhook(op.Id), err
	}
	namespace, id := string(op.Namespace), string(op.Id)
	if _, err := t.records.removePrefix(layout.WebhookFailureKey(namespace, id, "")); err != nil {
		return Result{}, err
	}
	t.meta.WebhookRevision = t.index
	t.audit.add(op.By, namespace, op.At, nil, op.Id)
	return Result{}, t.records.replace(layout.WebhookKey(namespace, id), value, nil)
}

// removeWebhooksOf removes the webhooks of a namespace with their failed deliveries.
func (t *tx) removeWebhooksOf(namespace string) error {
	removed, err := t.records.removePrefix(layout.Scope(layout.PrefixWebhook, namespace))
	if err != nil || removed == 0 {
		return err
	}
	t.meta.WebhookRevision = t.index
	_, err = t.records.removePrefix(layout.Scope(layout.PrefixWebhookFailure, namespace))
	return err
}

func (t *tx) webhookProgress(op *statepb.WebhookProgressOp) (Result, error) {
	for _, progress := range op.Webhooks {
		for _, failure := range progress.Put {
			if _, err := cid.Cast(failure.Cid); len(failure.Id) == 0 || err != nil && len(failure.Cid) > 0 {
				return reject(api.CodeInvalid, "a failed delivery needs an ID, and its CID must be valid"), nil
			}
		}
	}
	for _, progress := range op.Webhooks {
		if err := t.storeProgress(progress); err != nil {
			return Result{}, err
		}
	}
	return Result{}, nil
}

func (t *tx) storeProgress(progress *statepb.WebhookProgress) error {
	webhook, value, err := t.storedWebhook(progress.Namespace, progress.Id)
	if webhook == nil || webhook.Revision != progress.Revision {
		return err
	}
	namespace, id := string(progress.Namespace), string(progress.Id)
	for _, message := range progress.Remove {
		if err := t.records.set(layout.WebhookFailureKey(namespace, id, string(message)), nil); err != nil {
			return err
		}
	}
	for _, failure := range progress.Put {
		if err := t.records.set(layout.WebhookFailureKey(namespace, id, string(failure.Id)), marshal(failure)); err != nil {
			return err
		}
	}
	if progress.Status == nil {
		return nil
	}
	webhook.Status = progress.Status
	return t.records.replace(layout.WebhookKey(namespace, id), value, marshal(webhook))
}
