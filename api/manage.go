package api

import "time"

// ManageOp is the operation of a ManageRequest.
type ManageOp string

// The operations. Their values are sent between peers.
const (
	ManageCreateNamespace ManageOp = "create-namespace" // uses Name and Change
	ManageUpdateNamespace ManageOp = "update-namespace" // uses Name and Change
	ManageImportNamespace ManageOp = "import-namespace" // uses Name, Change, Created and Days
	ManageRemoveNamespace ManageOp = "remove-namespace" // uses Name
	ManagePutToken        ManageOp = "put-token"        // uses Token
	ManageRemoveToken     ManageOp = "remove-token"     // uses Name, which is the token's ID
	ManageAudit           ManageOp = "audit"            // uses Name, which is the action, and Detail

	ManagePutWebhook    ManageOp = "put-webhook"    // uses Webhook
	ManageRetryWebhook  ManageOp = "retry-webhook"  // uses the Namespace and ID of Webhook
	ManageRemoveWebhook ManageOp = "remove-webhook" // uses the Namespace and ID of Webhook
)

// ManageRequest carries a change to namespaces, API tokens, webhooks or the audit log to the leader.
type ManageRequest struct {
	Op        ManageOp
	Name      string
	Change    NamespaceChange
	Created   time.Time
	Days      []DailyUsage `codec:",omitempty"`
	Token     *StoredToken `codec:",omitempty"`
	Detail    string       `codec:",omitempty"`
	RequestID string       // makes the request idempotent; see PinRequest
	By        Caller

	Webhook *StoredWebhook `codec:",omitempty"`
}

// ManageResult is the outcome of a ManageRequest.
type ManageResult struct {
	Namespace Namespace // the namespace that was stored, if any
	Index     uint64    // log index that a later read can wait for
}
