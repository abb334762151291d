package state

import (
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// PutWebhookCommand stores a new webhook, whose cursor starts at the latest event. It fails with not_found
// if the namespace does not exist, with conflict if the ID is taken, and with over_quota.
type PutWebhookCommand struct {
	Webhook   api.StoredWebhook // Status and Revision are ignored
	Limit     uint32            // the most webhooks that its namespace may have
	By        api.Caller
	At        time.Time
	RequestID string // if set, a retry after a success succeeds too
}

// RetryWebhookCommand enables a webhook, schedules all its failed deliveries and gives it a new revision.
// It fails with not_found.
type RetryWebhookCommand struct {
	Namespace, ID string
	By            api.Caller
	At            time.Time
	RequestID     string // if set, a retry after a success succeeds too
}

// RemoveWebhookCommand removes a webhook with its failed deliveries. It fails with not_found.
type RemoveWebhookCommand struct {
	Namespace, ID string
	By            api.Caller
	At            time.Time
	RequestID     string // if set, a retry after a success succeeds too
}

// WebhookProgressCommand stores the cursors, counters and failed deliveries of webhooks. It skips those
// that were removed or have another revision.
type WebhookProgressCommand struct {
	Webhooks []WebhookProgress
}

// WebhookProgress holds changes to the deliveries of one webhook. Applying it twice is harmless.
type WebhookProgress struct {
	Namespace, ID string
	Revision      uint64
	Status        *api.WebhookStatus // nil keeps the stored one
	Put           []WebhookFailure   // added or replaced
	Remove        []string           // IDs of failures
}

// WebhookFailure is a failed delivery as it is stored.
type WebhookFailure struct {
	api.WebhookFailure
	FirstAttempt time.Time
	Body         []byte // kept so that a retry does not depend on the event log
}

// Version returns the command version that introduced this command.
func (c PutWebhookCommand) Version() uint32 { return api.EventsSince }

// Version returns the command version that introduced this command.
func (c RetryWebhookCommand) Version() uint32 { return api.EventsSince }

// Version returns the command version that introduced this command.
func (c RemoveWebhookCommand) Version() uint32 { return api.EventsSince }

// Version returns the command version that introduced this command.
func (c WebhookProgressCommand) Version() uint32 { return api.EventsSince }

// Encode returns the command as stored in the log.
func (c PutWebhookCommand) Encode() []byte {
	_, host, _ := strings.Cut(c.Webhook.URL, "://")
	if end := strings.IndexAny(host, "/?#"); end >= 0 { // the path and query may hold a secret
		host = host[:end]
	}
	detail := c.Webhook.ID + " " + host
	op := &statepb.PutWebhookOp{Namespace: []byte(c.Webhook.Namespace), Id: []byte(c.Webhook.ID), Target: layout.WebhookTargetToProto(c.Webhook),
		Limit: c.Limit, Detail: []byte(detail), At: c.At.Unix(), By: actor("webhook_create", c.By), Request: requestID(c.RequestID, c.By)}
	return encode(&statepb.Command{Op: &statepb.Command_PutWebhook{PutWebhook: op}})
}

// Encode returns the command as stored in the log.
func (c RetryWebhookCommand) Encode() []byte {
	op := &statepb.WebhookOp{Namespace: []byte(c.Namespace), Id: []byte(c.ID), At: c.At.Unix(), By: actor("webhook_retry", c.By),
		Request: requestID(c.RequestID, c.By)}
	return encode(&statepb.Command{Op: &statepb.Command_RetryWebhook{RetryWebhook: op}})
}

// Encode returns the command as stored in the log.
func (c RemoveWebhookCommand) Encode() []byte {
	op := &statepb.WebhookOp{Namespace: []byte(c.Namespace), Id: []byte(c.ID), At: c.At.Unix(), By: actor("webhook_remove", c.By),
		Request: requestID(c.RequestID, c.By)}
	return encode(&statepb.Command{Op: &statepb.Command_RemoveWebhook{RemoveWebhook: op}})
}

// Encode returns the command as stored in the log.
func (c WebhookProgressCommand) Encode() []byte {
	op := &statepb.WebhookProgressOp{}
	for _, p := range c.Webhooks {
		out := &statepb.WebhookProgress{Namespace: []byte(p.Namespace), Id: []byte(p.ID), Revision: p.Revision}
		if p.Status != nil {
			out.Status = layout.WebhookStatusToProto(*p.Status)
		}
		for _, f := range p.Put {
			out.Put = append(out.Put, &statepb.WebhookFailure{Id: []byte(f.ID), EventIndex: f.Event.Index, EventPosition: f.Event.Position,
				Type: []byte(f.Type), Cid: f.Cid.Bytes(), Attempts: f.Attempts, FirstAttempt: f.FirstAttempt.Unix(),
				LastAttempt: f.LastAttempt.Unix(), NextAttempt: layout.Seconds(f.NextAttempt), Error: []byte(f.Error), Body: f.Body})
		}
		for _, id := range p.Remove {
			out.Remove = append(out.Remove, []byte(id))
		}
		op.Webhooks = append(op.Webhooks, out)
	}
	return encode(&statepb.Command{Op: &statepb.Command_WebhookProgress{WebhookProgress: op}})
}
