package state_test

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func putWebhook(namespace, id string) state.PutWebhookCommand {
	return state.PutWebhookCommand{Limit: 2, By: api.Caller{User: "ann"}, At: epoch, RequestID: "put " + id, Webhook: api.StoredWebhook{Key: "whsec_a2V5",
		Webhook: api.Webhook{ID: id, Namespace: namespace, Name: "ci", URL: "https://app.example:8443/private?key=1", Created: epoch.UTC(), Creator: "user:ann",
			Types: []api.EventType{api.EventPinPinned, api.EventPinFailed}, AllNamespaces: namespace == api.DefaultNamespace}}}
}

// busyStatus returns a status with every field set.
func busyStatus(cursor api.EventID) api.WebhookStatus {
	at := epoch.UTC()
	return api.WebhookStatus{State: api.WebhookDisabled, Cursor: cursor, Delivered: 7, Retrying: 1, Abandoned: 3, LastSuccess: at,
		LastFailure: at.Add(time.Second), LastError: "gone", Gaps: 2, LastGap: at.Add(2 * time.Second)}
}

func webhookFailure(id string, next time.Time) state.WebhookFailure {
	at := epoch.UTC()
	return state.WebhookFailure{FirstAttempt: at, Body: []byte("{}"), WebhookFailure: api.WebhookFailure{ID: id, Event: api.EventID{Index: 4, Position: 1},
		Type: api.EventPinPinned, Cid: api.NewCid(testCid(1)), Attempts: 2, LastAttempt: at.Add(time.Minute), NextAttempt: next.UTC(), Error: "refused"}}
}
