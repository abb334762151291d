package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// HealthStatus is the health of the cluster in one word. Treat a value that is not listed here as
// not healthy.
type HealthStatus string

// Health statuses.
const (
	HealthHealthy  HealthStatus = "healthy"
	HealthUnknown  HealthStatus = "unknown"  // no problem is known, but the peer lacks current information
	HealthDegraded HealthStatus = "degraded" // the cluster works, but something needs attention
	HealthCritical HealthStatus = "critical" // writes fail, or content is unavailable or at risk
)

// Verdict is the health of the entire cluster, as seen by one peer.
type Verdict struct {
	Status   HealthStatus    `json:"status"`   // healthy, unknown, degraded or critical: the worst status of the problems
	Summary  string          `json:"summary"`  // one sentence
	Problems []HealthProblem `json:"problems"` // worst first; empty only if the cluster is healthy
	// Activities is what the cluster is doing on its own or on request. They do not affect Status.
	Activities []Activity `json:"activities"`
	// TenantProblems lists the failures that only the owners of other namespaces than the default one can fix,
	// such as pins over quota. Their status is healthy.
	TenantProblems []HealthProblem `json:"tenant_problems,omitempty"`
	// Notices lists what may be a mistake or may be intended, such as settings that differ between peers.
	// Their status is healthy.
	Notices []HealthProblem `json:"notices,omitempty"`
	// Zones says what the loss of each zone would do. It is absent if all peers are in one zone, or if the leader has
	// not answered. It does not affect Status; the alert spread does.
	Zones []ZoneLoss `json:"zones,omitempty"`
	// Public says of each public peer whether outside nodes can reach it, and how much it has announced. It omits
	// peers that are down, have an external node, listen only on loopback or run an earlier release.
	Public []PublicPeer `json:"public,omitempty"`
}

// Healthy reports whether the cluster is known to have no problem.
func (v Verdict) Healthy() bool { return v.Status == HealthHealthy }

// HealthProblem is one reason why the cluster is not healthy.
type HealthProblem struct {
	// Name is the name of an alert, or one of unresponsive, unreported, no_quorum, pin_errors,
	// removed_holders, no_public_access and webhooks.
	Name     string       `json:"name"`
	Status   HealthStatus `json:"status"`             // unknown, degraded or critical
	Peer     peer.ID      `json:"peer,omitempty"`     // absent if the problem concerns the cluster
	PeerName string       `json:"peername,omitempty"` // name of that peer
	Summary  string       `json:"summary"`            // a short clause, such as "peer2 is down"
	Message  string       `json:"message"`            // the details
	Remedy   string       `json:"remedy"`             // what the operator should do
	Since    time.Time    `json:"since,omitzero"`     // when it began; absent if unknown
}

// Names of the health problems that are not alerts.
const (
	ProblemUnresponsive   = "unresponsive"     // a peer does not answer or report, and is not marked down yet
	ProblemUnreported     = "unreported"       // there is no current report of a peer
	ProblemNoQuorum       = "no_quorum"        // the leader did not confirm that it has a quorum
	ProblemPinErrors      = "pin_errors"       // replicas have the status pin_error
	ProblemRemovedHolders = "removed_holders"  // replicas are still allocated to removed peers
	ProblemNoPublicAccess = "no_public_access" // all peers are public, and outside nodes can reach none
	ProblemWebhooks       = "webhooks"         // webhooks of tenants are failing
)

// Activity is work in progress, such as a repair or a drain.
type Activity struct {
	Kind    ActivityKind `json:"kind"`    // repair, drain, rebalance, policy, fetch or maintenance
	Summary string       `json:"summary"` // one sentence, with the progress
	// Waiting explains what delays the work. Only administrators get it, because it can name pins.
	Waiting []string `json:"waiting,omitempty"`
}

// ActivityKind classifies an Activity.
type ActivityKind string

// Kinds of activity.
const (
	ActivityRepair      ActivityKind = "repair"
	ActivityDrain       ActivityKind = "drain"
	ActivityRebalance   ActivityKind = "rebalance"
	ActivityPolicy      ActivityKind = "policy"
	ActivityFetch       ActivityKind = "fetch"
	ActivityMaintenance ActivityKind = "maintenance"
)
