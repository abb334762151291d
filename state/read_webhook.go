package state

import (
	"bytes"
	"fmt"
	"iter"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// WebhookRevision returns the last log index that created or removed a webhook or gave one a new revision,
// or 0. It does not access the disk.
func (r *reader) WebhookRevision() uint64 { return r.databases.current().cached().meta.WebhookRevision }

// Webhook returns a webhook with its signing secret, and whether it exists.
func (r *reader) Webhook(namespace, id string) (webhook api.StoredWebhook, exists bool, err error) {
	err = r.withSnapshot(func(g *generation, snapshot pebble.Reader) error {
		key := layout.WebhookKey(namespace, id)
		value, found, err := layout.Get(snapshot, key)
		if found && err == nil {
			cached := g.cached()
			webhook, err = layout.WebhookFromRecord(key, value, cached.eventID)
		}
		exists = found
		return err
	})
	return webhook, exists && err == nil, err
}

// Webhooks lists the webhooks of a namespace by ID, with their signing secrets. An empty name or
// api.AllNamespaces selects all, by namespace.
func (r *reader) Webhooks(namespace string) iter.Seq2[api.StoredWebhook, error] {
	prefix := []byte{layout.PrefixWebhook}
	if namespace != "" && namespace != api.AllNamespaces {
		prefix = layout.Scope(layout.PrefixWebhook, namespace)
	}
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(api.StoredWebhook) error) error {
		cached := r.databases.current().cached()
		return layout.Scan(snapshot, prefix, func(key, value []byte) error {
			webhook, err := layout.WebhookFromRecord(key, value, cached.eventID)
			if err != nil {
				return err
			}
			return yield(webhook)
		})
	})
}

// WebhookFailures lists the failed deliveries of a webhook by ID.
func (r *reader) WebhookFailures(namespace, id string) iter.Seq2[WebhookFailure, error] {
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(WebhookFailure) error) error {
		cached := r.databases.current().cached()
		return layout.Scan(snapshot, layout.WebhookFailureKey(namespace, id, ""), func(_, value []byte) error {
			var in statepb.WebhookFailure
			if err := in.UnmarshalVTUnsafe(value); err != nil {
				return fmt.Errorf("decode a failed delivery of webhook %s: %w", id, err)
			}
			out := WebhookFailure{FirstAttempt: time.Unix(in.FirstAttempt, 0).UTC(), Body: bytes.Clone(in.Body), WebhookFailure: api.WebhookFailure{
				ID: string(in.Id), Event: cached.eventID(in.EventIndex, in.EventPosition), Type: api.EventType(in.Type), Attempts: in.Attempts,
				LastAttempt: time.Unix(in.LastAttempt, 0).UTC(), Error: string(in.Error)}}
			if in.NextAttempt != nil {
				out.NextAttempt = time.Unix(*in.NextAttempt, 0).UTC()
			}
			if len(in.Cid) > 0 {
				if err := out.Cid.UnmarshalBinary(in.Cid); err != nil {
					return fmt.Errorf("decode a failed delivery of webhook %s: %w", id, err)
				}
			}
			return yield(out)
		})
	})
}
