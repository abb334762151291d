package audit

import (
	"bytes"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// checkWebhooks checks that each webhook can be read and has a namespace, and that each failed delivery can
// be read and has a webhook. The reports never quote a value, which holds a secret.
func (k *checker) checkWebhooks() error {
	exists := map[string]bool{} // by key
	err := k.scan(layout.PrefixWebhook, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		exists[string(key)] = true
		namespace, id := layout.SplitWebhookKey(key)
		switch webhook, err := layout.DecodeWebhook(value); {
		case err != nil:
			k.report("webhook %s cannot be read: %v", id, err)
		case namespace != api.DefaultNamespace && k.namespaces[namespace] == nil:
			k.report("namespace %s has the webhook %s but does not exist", namespace, id)
		case webhook.Revision > k.meta.WebhookRevision:
			k.report("webhook %s has revision %d, but the latest is %d", id, webhook.Revision, k.meta.WebhookRevision)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return k.scan(layout.PrefixWebhookFailure, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		namespace, id := layout.SplitWebhookKey(key)
		var failure statepb.WebhookFailure
		switch {
		case failure.UnmarshalVTUnsafe(value) != nil || !bytes.Equal(key, layout.WebhookFailureKey(namespace, id, string(failure.Id))):
			k.report("a failed delivery cannot be read under key %x", key)
		case !exists[string(layout.WebhookKey(namespace, id))]:
			k.report("webhook %s has a failed delivery but does not exist", id)
		}
		return nil
	})
}
