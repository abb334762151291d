package layout

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// WebhookKey returns the key of a webhook.
func WebhookKey(namespace, id string) []byte { return append(Scope(PrefixWebhook, namespace), id...) }

// WebhookFailureKey returns the key of a failed delivery. With an empty message ID it is the prefix of
// all those of a webhook.
func WebhookFailureKey(namespace, id, message string) []byte {
	return append(appendScope(Scope(PrefixWebhookFailure, namespace), id), message...)
}

// SplitWebhookKey returns the namespace and ID of the webhook in a WebhookKey or a WebhookFailureKey.
func SplitWebhookKey(key []byte) (namespace, id string) {
	name, rest, _ := bytes.Cut(key[1:], []byte{0})
	rest, _, _ = bytes.Cut(rest, []byte{0})
	return string(name), string(rest)
}

// WebhookTargetToProto converts the part of a webhook that never changes.
func WebhookTargetToProto(w api.StoredWebhook) *statepb.WebhookTarget {
	out := &statepb.WebhookTarget{Url: []byte(w.URL), Secret: []byte(w.Key), Name: []byte(w.Name), AllNamespaces: w.AllNamespaces,
		Created: Seconds(w.Created), Creator: []byte(w.Creator)}
	for _, t := range w.Types {
		out.Types = append(out.Types, []byte(t))
	}
	return out
}

// WebhookStatusToProto converts the status of a webhook.
func WebhookStatusToProto(s api.WebhookStatus) *statepb.WebhookStatus {
	out := &statepb.WebhookStatus{CursorIndex: s.Cursor.Index, CursorPosition: s.Cursor.Position, Delivered: s.Delivered,
		Retrying: s.Retrying, Abandoned: s.Abandoned, LastSuccess: Seconds(s.LastSuccess), LastFailure: Seconds(s.LastFailure),
		LastError: []byte(s.LastError), Gaps: s.Gaps, LastGap: Seconds(s.LastGap)}
	switch s.State {
	case api.WebhookFailing:
		out.State = statepb.WebhookStatus_FAILING
	case api.WebhookDisabled:
		out.State = statepb.WebhookStatus_DISABLED
	}
	return out
}

// DecodeWebhook decodes a stored webhook. The result aliases value.
func DecodeWebhook(value []byte) (*statepb.Webhook, error) {
	stored := &statepb.Webhook{}
	if err := stored.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode a webhook: %w", err)
	}
	if stored.Target == nil || stored.Status == nil {
		return nil, errors.New("a stored webhook lacks its target or its status")
	}
	return stored, nil
}

// WebhookFromRecord converts a stored webhook to its API form. eventID completes its cursor.
func WebhookFromRecord(key, value []byte, eventID func(index uint64, position uint32) api.EventID) (api.StoredWebhook, error) {
	in, err := DecodeWebhook(value)
	if err != nil {
		return api.StoredWebhook{}, err
	}
	target, status := in.Target, in.Status
	out := api.StoredWebhook{Key: string(target.Secret), Revision: in.Revision, Webhook: api.Webhook{
		Name: string(target.Name), URL: string(target.Url), AllNamespaces: target.AllNamespaces,
		Created: timeOf(target.Created), Creator: string(target.Creator),
		Status: api.WebhookStatus{State: api.WebhookActive, Cursor: eventID(status.CursorIndex, status.CursorPosition),
			Delivered: status.Delivered, Retrying: status.Retrying, Abandoned: status.Abandoned, LastSuccess: timeOf(status.LastSuccess),
			LastFailure: timeOf(status.LastFailure), LastError: string(status.LastError), Gaps: status.Gaps, LastGap: timeOf(status.LastGap)}}}
	out.Namespace, out.ID = SplitWebhookKey(key)
	for _, t := range target.Types {
		out.Types = append(out.Types, api.EventType(t))
	}
	switch status.State {
	case statepb.WebhookStatus_FAILING:
		out.Status.State = api.WebhookFailing
	case statepb.WebhookStatus_DISABLED:
		out.Status.State = api.WebhookDisabled
	}
	return out, nil
}
