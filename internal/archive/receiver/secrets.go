package receiver

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	eventPoll = 100 * time.Millisecond
	// eventQuiet is how long the number of pins without an outcome must not fall before the rest are taken
	// for pins that are still being fetched.
	eventQuiet = 5 * time.Second
)

// secrets stores the records and webhooks that the cluster lacks. The failure of one does not stop the others.
func (r Receiver) secrets(ctx context.Context, body []byte) (result api.RestoreResult, _ error) {
	var contents secrets.Request
	if json.Unmarshal(body, &contents) != nil { // the error may quote a secret
		return result, api.Errorf(api.CodeInvalid, "the request is not the JSON of a snapshot's secrets; use 'cluster-ctl backup restore'")
	}
	if err := contents.Validate(); err != nil {
		return result, err
	}
	if err := r.Cluster.Barrier(ctx); err != nil {
		return result, err
	}
	var mu sync.Mutex
	var writes errgroup.Group
	writes.SetLimit(maxConcurrent)
	store := func(namespace, subject string, write func() (changed bool, err error)) {
		writes.Go(func() error {
			changed, err := write()
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				result.Failed = append(result.Failed, api.RestoreFailure{Namespace: namespace, Reason: api.CodeOf(err), Message: fmt.Sprintf("%s: %v", subject, err)})
			case changed:
				result.Changed++
			default:
				result.Unchanged++
			}
			return nil
		})
	}
	for _, record := range contents.Records {
		store(record.Namespace, fmt.Sprintf("%s %.300q", record.Kind, record.Name), func() (bool, error) {
			return r.RestoreRecord(ctx, record.Stored(), record.Secret, r.Public && contents.Standby)
		})
	}
	awaitEvents := sync.OnceFunc(func() { r.awaitEvents(ctx) })
	for _, webhook := range contents.Webhooks {
		store(webhook.Namespace, "webhook "+webhook.ID, func() (bool, error) {
			if _, exists, err := r.Pinset.Webhook(webhook.Namespace, webhook.ID); exists || err != nil {
				return false, err
			}
			if err := r.checkCreator(webhook.Creator); err != nil {
				return false, err
			}
			awaitEvents()
			return true, r.Cluster.PutWebhook(ctx, webhook.Stored())
		})
	}
	err := writes.Wait()
	return result, err
}

// checkCreator refuses a webhook that the leader would remove at once, because its token is gone.
func (r Receiver) checkCreator(creator string) error {
	id, byToken := strings.CutPrefix(creator, "token:")
	if !byToken {
		return nil
	}
	_, exists, err := r.Pinset.APIToken(id)
	if err == nil && !exists {
		err = api.Errorf(api.CodeForbidden, "it ends with token %.64s, which is not in this cluster; restore the tokens, or add the webhook again", id)
	}
	return err
}

// awaitEvents waits until the leader has recorded the outcome of the restored pins, which a webhook that
// exists by then would receive.
func (r Receiver) awaitEvents(ctx context.Context) {
	lowest, since := r.Pinset.Awaited(), time.Now()
	for lowest > 0 && time.Since(since) < eventQuiet && backoff.Sleep(ctx, eventPoll) {
		if now := r.Pinset.Awaited(); now < lowest {
			lowest, since = now, time.Now()
		}
	}
}
