package api

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of webhooks.
const (
	MaxWebhooks   = 16   // per namespace
	MaxWebhookURL = 2048 // bytes

	maxWebhookName = 255
	webhookIDBytes = 16
)

// Types of the messages that only webhooks receive, whatever types they select.
const (
	EventWebhookTest EventType = "webhook.test" // sent on request
	EventWebhookGap  EventType = "webhook.gap"  // events left the event log before they were sent
)

// WebhookState summarizes how the deliveries to a webhook are going.
type WebhookState string

// The states of a webhook.
const (
	WebhookActive   WebhookState = "active"   // the last attempt succeeded, or there was none
	WebhookFailing  WebhookState = "failing"  // the last attempt failed
	WebhookDisabled WebhookState = "disabled" // the endpoint responded with 410 Gone; nothing is sent until a retry is requested
)

// Webhook is an HTTP endpoint to which the cluster sends the events of a namespace.
type Webhook struct {
	ID            string        `json:"id"`
	Name          string        `json:"name,omitempty"`
	Namespace     string        `json:"namespace"`
	URL           string        `json:"url"`
	Types         []EventType   `json:"types"`                    // the event types that it receives
	AllNamespaces bool          `json:"all_namespaces,omitempty"` // it receives the events of every namespace
	Created       time.Time     `json:"created"`
	Creator       string        `json:"creator,omitempty"`
	Status        WebhookStatus `json:"status"`

	// Secret is the key of the signatures. It is returned once, when the webhook is created.
	Secret string `json:"secret,omitempty"`
}

// StoredWebhook is a Webhook as the cluster stores it. Secret is always empty, so that the embedded
// Webhook can be shown.
type StoredWebhook struct {
	Webhook
	Key      string // the signing secret
	Revision uint64 // log index of its creation, or of the last request for a retry
}

// WebhookStatus is the progress of the deliveries to a webhook. It is up to a second old.
type WebhookStatus struct {
	State       WebhookState `json:"state"`                 // active, failing (the last attempt failed) or disabled (after a 410)
	Delivered   uint64       `json:"delivered"`             // messages that the endpoint accepted
	Retrying    uint64       `json:"retrying"`              // failed messages that will be sent again
	Abandoned   uint64       `json:"abandoned"`             // messages whose last retry failed, since the webhook was created
	Cursor      EventID      `json:"cursor"`                // every event up to this one was delivered, failed or is in a gap
	LastSuccess time.Time    `json:"last_success,omitzero"` // absent if no delivery has succeeded
	LastFailure time.Time    `json:"last_failure,omitzero"` // absent if no attempt has failed
	LastError   string       `json:"last_error,omitempty"`  // why that attempt failed
	Gaps        uint64       `json:"gaps"`                  // how often events left the event log before they were sent
	LastGap     time.Time    `json:"last_gap,omitzero"`     // when the last gap was noticed
}

// WebhookFailure is a message that a webhook's endpoint has not accepted.
type WebhookFailure struct {
	ID          string    `json:"id"`    // the webhook-id header, which is the same in every attempt
	Event       EventID   `json:"event"` // ID of the event
	Type        EventType `json:"type"`
	Cid         Cid       `json:"cid,omitzero"`
	Attempts    uint32    `json:"attempts"`
	LastAttempt time.Time `json:"last_attempt"`
	NextAttempt time.Time `json:"next_attempt,omitzero"` // absent if the message was abandoned
	Error       string    `json:"error"`                 // why the last attempt failed
}

// WebhookAttempt is the result of sending one message.
type WebhookAttempt struct {
	ID           string `json:"id"`               // the webhook-id header
	Delivered    bool   `json:"delivered"`        // the endpoint responded with a 2xx status
	Status       int    `json:"status,omitempty"` // HTTP status; absent if there was no response
	Error        string `json:"error,omitempty"`  // why the message was not delivered
	Milliseconds int64  `json:"milliseconds"`     // duration of the attempt
}

// WebhookMessage is the body of a request to a webhook, as the Standard Webhooks specification describes it.
type WebhookMessage struct {
	Type      EventType `json:"type"`
	Timestamp time.Time `json:"timestamp"` // time of the event
	Data      Event     `json:"data"`
}

// WebhookEventTypes returns the types that a webhook receives if it selects none: those of a namespace.
func WebhookEventTypes() []EventType {
	return slices.DeleteFunc(EventTypes(), func(t EventType) bool { return t.Scope() != ScopeRead })
}

// ValidateWebhookID checks the form of a webhook's ID. Errors have code invalid. They do not quote id,
// which may be a secret given by mistake.
func ValidateWebhookID(id string) error {
	if len(id) != webhookIDBytes || strings.Trim(id, "0123456789abcdef") != "" {
		return Errorf(CodeInvalid, "invalid webhook ID; use one that 'cluster-ctl webhook ls' shows")
	}
	return nil
}

// ValidateNew checks the URL, name and event types of a webhook that is to be created. Errors have code
// invalid. They do not quote the URL, which may contain a secret.
func (w Webhook) ValidateNew() error {
	if len(w.Name) > maxWebhookName || !utf8.ValidString(w.Name) || strings.ContainsFunc(w.Name, unicode.IsControl) {
		return Errorf(CodeInvalid, "invalid webhook name; use at most %d bytes of UTF-8 without control characters", maxWebhookName)
	}
	isDefault := w.Namespace == "" || w.Namespace == DefaultNamespace
	if w.AllNamespaces && !isDefault {
		return Errorf(CodeInvalid, "only a webhook of the namespace %s can receive the events of all namespaces", DefaultNamespace)
	}
	for _, t := range w.Types {
		switch {
		case !slices.Contains(EventTypes(), t):
			return Errorf(CodeInvalid, "unknown event type %s; the types are %s", quoteShort(string(t)), JoinEventTypes(EventTypes(), ", "))
		case t.Scope() != ScopeRead && !isDefault:
			return Errorf(CodeInvalid, "%s events concern the entire cluster, so only a webhook of the namespace %s can receive them",
				t.Group(), DefaultNamespace)
		}
	}
	return validateWebhookURL(w.URL)
}

func validateWebhookURL(text string) error {
	const example = "such as https://app.example/hooks/holdfast"
	if len(text) > MaxWebhookURL {
		return Errorf(CodeInvalid, "the webhook URL has %d bytes; the limit is %d", len(text), MaxWebhookURL)
	}
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r >= unicode.MaxASCII }) {
		return Errorf(CodeInvalid, "the webhook URL has a space, a control character or a character that is not ASCII; "+
			"percent-encode it, or write the host name in punycode")
	}
	at, err := url.Parse(text)
	switch {
	case err != nil || at.Scheme != "http" && at.Scheme != "https" || at.Hostname() == "":
		return Errorf(CodeInvalid, "a webhook needs an http or https URL, %s", example)
	case at.User != nil:
		return Errorf(CodeInvalid, "the webhook URL must not contain a user name or password; let the endpoint verify the signature instead")
	case strings.Contains(text, "#"):
		return Errorf(CodeInvalid, "the webhook URL has a fragment, which would not be sent; remove the # or write it as %%23")
	}
	if port, err := strconv.ParseUint(at.Port(), 10, 16); at.Port() != "" && (err != nil || port == 0) {
		return Errorf(CodeInvalid, "the port of the webhook URL must be from 1 to 65535")
	}
	return nil
}
