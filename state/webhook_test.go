package state_test

import (
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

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

func listed[T any](t *testing.T, items iter.Seq2[T, error]) (all []T) {
	t.Helper()
	for item, err := range items {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, item)
	}
	return all
}

func progressOf(id string, revision uint64, status *api.WebhookStatus, put ...state.WebhookFailure) state.WebhookProgressCommand {
	return state.WebhookProgressCommand{Webhooks: []state.WebhookProgress{{Namespace: "a", ID: id, Revision: revision, Status: status, Put: put}}}
}

func TestWebhookIsStored(t *testing.T) {
	fs := vfs.NewMem()
	p := withNamespaces(t, fs)
	put := putWebhook("a", "one")
	accept(t, p, userPin(1, 0), put)
	want := put.Webhook
	want.Revision, want.Status = p.Applied(), api.WebhookStatus{State: api.WebhookActive, Cursor: p.LastEvent()}
	accept(t, p, put) // a retry
	same(t, "new webhook", listed(t, p.Webhooks("a")), []api.StoredWebhook{want})
	same(t, "webhooks of b", len(listed(t, p.Webhooks("b"))), 0)

	failures := []state.WebhookFailure{webhookFailure("m1", epoch.Add(time.Hour)), webhookFailure("m2", time.Time{})}
	for i := range failures {
		failures[i].Event.Cluster = p.LastEvent().Cluster
	}
	want.Status = busyStatus(p.LastEvent())
	progress := progressOf("one", want.Revision, &want.Status, failures...)
	accept(t, p, progress, progress, progressOf("removed", 1, &want.Status, failures...))
	checkClean(t, p)
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = open(t, fs, "pinset")
	same(t, "webhook", listed(t, p.Webhooks(api.AllNamespaces)), []api.StoredWebhook{want})
	same(t, "failures", listed(t, p.WebhookFailures("a", "one")), failures)
	same(t, "revision", p.WebhookRevision(), want.Revision)

	// The progress from before the retry cannot undo it.
	accept(t, p, state.RetryWebhookCommand{Namespace: "a", ID: "one", At: epoch}, progress)
	want.Revision, want.Status.State, want.Status.Retrying, want.Status.Abandoned = p.Applied(), api.WebhookActive, 2, 2
	failures[0].NextAttempt, failures[1].NextAttempt = epoch.UTC(), epoch.UTC()
	same(t, "retried webhook", listed(t, p.Webhooks("")), []api.StoredWebhook{want})
	same(t, "retried failures", listed(t, p.WebhookFailures("a", "one")), failures)

	accept(t, p, state.RemoveWebhookCommand{Namespace: "a", ID: "one", At: epoch})
	same(t, "records left", len(listed(t, p.Webhooks("")))+len(listed(t, p.WebhookFailures("a", "one"))), 0)
	var records []string
	for _, record := range listed(t, p.Audit(t.Context(), api.AuditQuery{Namespace: "a", After: want.Status.Cursor.Index - 1})) {
		records = append(records, record.Action+" "+record.Detail)
	}
	same(t, "audit log", records, []string{"webhook_create one app.example:8443", "webhook_retry one", "webhook_remove one"})
	checkClean(t, p)
}

func TestWebhookRefusals(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	results := propose(t, p, putWebhook("a", "one"), putWebhook("a", "two"), putWebhook("a", "three"), putWebhook("b", "four"))
	same(t, "codes", fmt.Sprint(results[1].Err == nil, code(results[2].Err), results[3].Err == nil), fmt.Sprint(true, api.CodeOverQuota, true))
	taken, noSecret := putWebhook("b", "four"), putWebhook("b", "five")
	taken.RequestID, noSecret.Webhook.Key = "", ""
	refuse(t, p, taken, api.CodeConflict, "another webhook")
	refuse(t, p, noSecret, api.CodeInvalid, "a secret")
	refuse(t, p, putWebhook("c", "six"), api.CodeNotFound, "does not exist")
	refuse(t, p, state.RemoveWebhookCommand{Namespace: "b", ID: "one"}, api.CodeNotFound, "no webhook")
	refuse(t, p, state.RetryWebhookCommand{Namespace: "b", ID: "one"}, api.CodeNotFound, "no webhook")
	refuse(t, p, progressOf("one", p.WebhookRevision(), nil, webhookFailure("m", epoch), webhookFailure("", epoch)), api.CodeInvalid, "needs an ID")
}

func TestWebhooksAreRemovedWithTheirNamespace(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	accept(t, p, putWebhook("a", "one"), putWebhook("b", "kept"))
	accept(t, p, progressOf("one", p.Applied(), nil, webhookFailure("m1", epoch)))
	accept(t, p, putWebhook("a", "two"), progressOf("two", p.Applied()+1, nil, webhookFailure("m2", epoch)),
		state.RemoveNamespaceCommand{Name: "a", At: epoch}, createNamespace("a"))
	if left := listed(t, p.Webhooks("")); len(left) != 1 || left[0].ID != "kept" || p.WebhookRevision() != p.Applied() {
		t.Errorf("webhooks %+v at revision %d", left, p.WebhookRevision())
	}
	checkClean(t, p) // also reports failures without a webhook
}

func TestHashAndDigestCoverWebhooks(t *testing.T) {
	seen := map[any]bool{}
	for _, c := range []state.WebhookProgress{{}, {Status: &api.WebhookStatus{Delivered: 1}}, {Put: []state.WebhookFailure{webhookFailure("m", epoch)}}} {
		p := withNamespaces(t, vfs.NewMem())
		accept(t, p, putWebhook("a", "one"))
		accept(t, p, progressOf("one", p.Applied(), c.Status, c.Put...))
		hash, digest := mustHash(t, p), p.Digests()[0].Sum
		if seen[hash] || seen[digest] {
			t.Errorf("%+v does not show: hash %v, digest %v", c, seen[hash], seen[digest])
		}
		seen[hash], seen[digest] = true, true
	}
}
