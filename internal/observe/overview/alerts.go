package overview

import (
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// alertKind describes an alert as a health problem. PEER in the summary stands for the peer's name.
type alertKind struct {
	summary, remedy string
	critical        bool
}

const (
	listFailed = "List them with 'cluster-ctl status --filter pin_error --all-namespaces'"

	checkDisk = "Check the peer's disk."
	runNTP    = "Run NTP on all machines."
	addSpace  = "Unpin content, run 'cluster-ctl ipfs gc', or add disks or peers."
	refetched = "The blocks are fetched again automatically. Check the peer's disk."
)

// alertKinds follows the table in docs/operations/monitoring.md.
var alertKinds = map[string]alertKind{
	api.AlertPing:          {summary: "PEER is down", remedy: "Start the peer. If it is lost for good, replace it: see docs/operations/recovery.md."},
	api.AlertIPFS:          {summary: "the IPFS node of PEER is not working", remedy: "Check the node's log and disk, and restart it."},
	api.AlertBackup:        {summary: "the backups of PEER are failing", remedy: "Check the peer's backup.folder."},
	api.AlertStarting:      {summary: "PEER is starting", remedy: "Wait, or read the peer's log."},
	api.AlertNoLeader:      {summary: "PEER cannot reach a leader", remedy: "Start the missing peers or repair the network."},
	api.AlertNotMember:     {summary: "PEER was removed from the cluster", remedy: "Disable the peer, or join again with a new data directory."},
	api.AlertTwin:          {summary: "two processes use the key of PEER", remedy: "Stop the copy at once.", critical: true},
	api.AlertFolder:        {summary: "the data directory of PEER is not writable", remedy: "Free space on the disk, or repair it."},
	api.AlertDiskFull:      {summary: "PEER is out of space", remedy: addSpace},
	api.AlertDiskLow:       {summary: "PEER is low on space", remedy: addSpace},
	api.AlertClock:         {summary: "the clock of PEER is wrong", remedy: runNTP},
	api.AlertExpiryWaits:   {summary: "pins do not expire, because the leader's clock is wrong", remedy: runNTP},
	api.AlertReplicas:      {summary: "some pins have fewer copies than their minimum", remedy: "Start or add peers, free space, or lower the minimum."},
	api.AlertPlacement:     {summary: "some pins violate their placement constraints", remedy: "Tag or add peers, or change the pins."},
	api.AlertLastCopy:      {summary: "the only copies of some pins are on lost peers", remedy: "Start those peers, or rescue their blocks: see docs/operations/recovery.md.", critical: true},
	api.AlertStuck:         {summary: "some pins have no copy and cannot be fetched", remedy: "List them with 'cluster-ctl status --filter stuck --all-namespaces', and add their content or unpin them."},
	api.AlertMaintenance:   {summary: "a maintenance window needs attention", remedy: "End or extend it with 'cluster-ctl maintenance', or start the peer."},
	api.AlertIsolated:      {summary: "the IPFS node of PEER reaches no other peer's node", remedy: "Open the IPFS swarm port, and check ipfs.announce."},
	api.AlertLink:          {summary: "PEER cannot reach other peers that are up", remedy: "Open the cluster port between those machines, and check cluster.announce."},
	api.AlertExposed:       {summary: "PEER serves content to anyone, unlike other peers", remedy: "Set ipfs.public and ipfs.gateway_auth as on the other peers, and restart it."},
	api.AlertDamage:        {summary: "PEER has corrupt blocks", remedy: refetched},
	api.AlertRead:          {summary: "PEER cannot read its disk", remedy: "Check the peer's disk and its open file limit."},
	api.AlertGC:            {summary: "garbage collection fails on PEER", remedy: "Remove the cause, and run 'cluster-ctl ipfs gc'."},
	api.AlertMount:         {summary: "the FUSE mounts of PEER failed", remedy: "Remove the cause; mounting is retried every minute."},
	api.AlertPinset:        {summary: "the pinset of PEER was corrupt and has been rebuilt", remedy: "Check the peer's disk, and delete the corrupt copy."},
	api.AlertDiverged:      {summary: "the pinset of PEER diverged", remedy: "Follow docs/operations/recovery.md."},
	api.AlertSnapshot:      {summary: "PEER has a corrupt Raft snapshot", remedy: checkDisk},
	api.AlertElections:     {summary: "the leader changes often", remedy: "Check the load and the disks of the voters."},
	api.AlertUnpins:        {summary: "a mass unpin is blocked", remedy: "Allow it with 'cluster-ctl pin confirm', or stop the client."},
	api.AlertNoPublicPeers: {summary: "the IPFS node of PEER has no public connection", remedy: "Allow outgoing traffic and DNS, or set ipfs.bootstrap."},
	api.AlertConnections:   {summary: "PEER is refusing connections", remedy: "Find the client that holds them, or raise the open file limit."},
	api.AlertCertificate:   {summary: "the TLS certificate of PEER needs attention", remedy: "Renew the certificate."},
	api.AlertSettings:      {summary: "PEER could not load all of its settings", remedy: "Correct the file and send SIGHUP."},
	api.AlertPinsLost:      {summary: "PEER has lost blocks", remedy: refetched},
	api.AlertPinsUnmended:  {summary: "PEER has lost blocks that no peer can supply", remedy: "Start the missing peers, or add the content again.", critical: true},
	api.AlertUnproven:      {summary: "a holder failed a storage proof", remedy: "The replica is repaired automatically. If it recurs, check that holder's disk or drain it."},
	api.AlertPinsUnusable:  {summary: "PEER is allocated content that cannot be pinned", remedy: listFailed + ", and unpin them."},
	api.AlertFollow:        {summary: "a followed name has been failing for over an hour", remedy: "See the error in 'cluster-ctl follow ls --all-namespaces'. Contact the publisher, raise the limit, or remove the follow."},
}

// alertProblem returns the health problem of an alert, which may be of a kind that only a newer peer knows.
func (s *snapshot) alertProblem(alert api.Alert) api.HealthProblem {
	kind, known := alertKinds[alert.Name]
	switch {
	case !known:
		kind = alertKind{summary: "PEER has the alert " + alert.Name, remedy: "See docs/operations/monitoring.md."}
	case alert.Name == api.AlertPing:
		alert.Message = s.views[alert.Peer].Absence().Text() // without the remedy
	case alert.Name == api.AlertReplicas:
		alert.Message = s.withNames(withoutAdvice(alert.Message))
	case alert.Name == api.AlertNoLeader && alert.Peer == s.self:
		kind.summary, kind.critical = "this peer cannot reach a leader, so its writes fail", true
	}
	out := api.HealthProblem{Name: alert.Name, Status: api.HealthDegraded, Message: alert.Message, Remedy: kind.remedy, Since: alert.TriggeredAt,
		Summary: strings.Replace(kind.summary, "PEER", displayName(alert.PeerName, alert.Peer), 1)}
	if kind.critical {
		out.Status = api.HealthCritical
	}
	if !api.RaisedByLeader(alert.Name) {
		out.Peer, out.PeerName = alert.Peer, alert.PeerName
	}
	return out
}

// shortagePrefix begins the message of the replicas alert and the repair's note about the same pins.
const shortagePrefix = "pins with fewer live copies than their minimum that no other peer can take: "

// withoutAdvice reduces the message of a replicas alert to the count and the first pin's reason.
func withoutAdvice(message string) string {
	head, first, found := strings.Cut(message, ". First: ")
	if !found {
		return message
	}
	head, _, _ = strings.Cut(head, ". ")
	first, _, _ = strings.Cut(first, ". Lower the replication factors")
	return head + ". First: " + first
}

// withNames replaces the IDs of members in text with their names.
func (s *snapshot) withNames(text string) string {
	var pairs []string
	for _, member := range s.Peers {
		pairs = append(pairs, member.ID.String(), displayName(member.Name, member.ID))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// unconfirmedAlerts returns the leader's alerts that are recorded as started, and that the current
// leader has neither raised nor ended.
func (s *snapshot) unconfirmedAlerts() (out []api.HealthProblem) {
	for _, event := range s.ongoing {
		if event.Type != api.EventAlertStarted || !api.RaisedByLeader(event.Alert) || event.Subject == api.SubjectTenants ||
			slices.ContainsFunc(s.Alerts, func(a api.Alert) bool { return a.Name == event.Alert && a.Subject != api.SubjectTenants }) ||
			slices.ContainsFunc(out, func(p api.HealthProblem) bool { return p.Name == event.Alert }) {
			continue
		}
		out = append(out, api.HealthProblem{Name: event.Alert, Status: api.HealthUnknown, Since: event.Time,
			Summary: "the leader is checking whether the alert " + event.Alert + " still applies",
			Message: "the alert has not ended: " + alertKinds[event.Alert].summary,
			Remedy:  "Check again. The leader raises or ends the alert within 90 seconds."})
	}
	return out
}
