package rpc

import (
	"context"
	"fmt"
	"slices"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// Role is a caller's role in the cluster, as the called peer sees it.
type Role int

// The roles. Stranger is any non-member, including joining and removed peers.
const (
	Stranger Role = iota
	Learner
	Voter
	Leader
)

// Service names on the wire.
const (
	serviceCluster = "Cluster"
	serviceTracker = "Tracker"
	serviceMonitor = "Monitor"
	serviceNode    = "Node"
	// serviceJoiner is served over the join protocol, not gorpc.
	serviceJoiner = "Joiner"
)

// rule is the access rule of a method.
type rule struct {
	roles []Role
	doc   string // for docs/reference/protocols.md
	// selfOnly requires the request to be about the peer that sent it.
	selfOnly bool
}

var (
	members  = []Role{Learner, Voter, Leader}
	everyone = []Role{Stranger, Learner, Voter, Leader}
)

// operationRoles gives the roles as the declarations of operations name them.
var operationRoles = map[Role]operation.Roles{Learner: operation.Learners, Voter: operation.Voters, Leader: operation.Voters}

// accessRules lists every method. Calls to any other are refused.
var accessRules = map[string]rule{
	// User requests, which members forward to the leader. Any other peer rejects them.
	"Cluster.Pin":                {roles: members, doc: "adds or changes a pin"},
	"Cluster.Unpin":              {roles: members, doc: "unpins"},
	"Cluster.Bulk":               {roles: members, doc: "applies lines of a bulk write"},
	"Cluster.Allocate":           {roles: members, doc: "chooses the peers for content that is about to be added"},
	"Cluster.ConfirmUnpins":      {roles: members, doc: "confirms a mass unpin that was refused as a possible accident"},
	"Cluster.Manage":             {roles: members, doc: "changes a namespace or an API token, or adds a record to the audit log"},
	"Cluster.ReadIndex":          {roles: members, doc: "commits an empty entry and returns its index, which covers every acknowledged write"},
	"Cluster.RemovePeer":         {roles: members, doc: "removes a member"},
	"Cluster.SetRole":            {roles: members, doc: "sets the desired role of a member"},
	"Cluster.TransferLeadership": {roles: members, doc: "transfers leadership to another voter"},
	"Cluster.Drain":              {roles: members, doc: "reports, starts or cancels the drain of a member"},
	"Cluster.Repair":             {roles: members, doc: "reports the progress of repairs and what blocks them"},
	"Cluster.Maintain":           {roles: members, doc: "lists, starts or ends maintenance windows"},
	"Cluster.Policy":             {roles: members, doc: "reports, previews, starts or cancels applying the default options to existing pins"},
	"Cluster.Rebalance":          {roles: members, doc: "reports, plans, starts or cancels a rebalance"},
	"Cluster.CreateToken":        {roles: members, doc: "registers a join token"},
	"Cluster.Join":               {roles: members, doc: "forwards a join request to the leader"},
	"Operations.Call":            {roles: members, doc: "runs one of the [leader operations](#leader-operations), if that admits the role of the calling peer"},
	"Follows.Do":                 {roles: members, doc: "adds, checks or removes a follow, or reports the results of the latest checks"},
	// Messages from a member to the leader about itself.
	"Cluster.Decline":   {roles: members, selfOnly: true, doc: "reports that the caller cannot hold a pin, so that it is reallocated"},
	"Cluster.PutMember": {roles: members, selfOnly: true, doc: "updates the name, addresses and version in the caller's member record"},
	"Monitor.Report":    {roles: members, selfOnly: true, doc: "delivers a peer's report every two seconds and returns the changes in the leader's view of all peers"},
	// Calls between any two members.
	"Cluster.LocalID":     {roles: members, doc: "returns the peer's identity"},
	"Cluster.IsMember":    {roles: members, doc: "reports whether a peer is a member"},
	"Cluster.Whereabouts": {roles: members, doc: "returns the current addresses of another member"},
	"Cluster.Standing":    {roles: members, doc: "Joiner.Standing for peers of the first release"},
	"Tracker.Status":      {roles: members, doc: "returns the peer's status of one pin"},
	"Tracker.StatusAll":   {roles: members, doc: "Tracker.StatusEach for peers of the first release"},
	"Tracker.StatusEach":  {roles: members, doc: "streams the peer's pin statuses"},
	"Tracker.Recover":     {roles: members, doc: "retries one pin"},
	"Tracker.RecoverAll":  {roles: members, doc: "Tracker.RecoverEach for peers of the first release"},
	"Tracker.RecoverEach": {roles: members, doc: "retries all failed pins and streams their statuses"},
	"Tracker.Below":       {roles: members, doc: "streams indirectly pinned blocks and the pins that keep them"},
	"Tracker.Scrub":       {roles: members, doc: "reports, starts or pauses the peer's scrub"},
	"Tracker.Prove": {roles: members, doc: "answers a storage challenge with a signed hash of blocks chosen by its nonce; " +
		"reads at most 8 MiB and serves two callers at a time"},
	"Reads.Term":                {roles: members, doc: "returns the peer's Raft term, with which the leader confirms that it still leads"},
	"Reads.Index":               {roles: members, doc: "returns a log index that covers every acknowledged write, without writing to the log"},
	"Relay.Upload":              {roles: members, doc: "serves a client's request about a resumable upload that the peer stores"},
	"Relay.Uploads":             {roles: members, doc: "lists the resumable uploads that the peer stores"},
	"Relay.History":             {roles: members, doc: "returns the samples for the charts of the overview"},
	"Relay.Logout":              {roles: members, doc: "ends a session of the dashboard"},
	"Workers.List":              {roles: members, doc: "lists the peer's background workers"},
	"Disks.Control":             {roles: members, doc: "lists the peer's disks, retires one or takes one into use"},
	"Fetches.Locate":            {roles: members, doc: "names the erasure-coded shards that have some blocks, if this peer holds the root of their pin"},
	"Fetches.Receivers":         {roles: members, doc: "names the peers through which recent pins were requested, if this peer decided them as the leader"},
	"Fetches.State":             {roles: members, doc: "reports whether the peer is downloading a pin from outside the cluster"},
	"Debug.Files":               {roles: members, doc: "streams the peer's profiles, redacted settings and state for a debug bundle"},
	"Tracing.Expect":            {roles: members, doc: "gives a holder the trace contexts of pins, so that its fetches join their traces"},
	"Node.RepoStat":             {roles: members, doc: "returns the size of the peer's IPFS repository"},
	"Node.DrainWarnings":        {roles: members, doc: "lists what a drain would leave behind on the peer's IPFS node"},
	"Node.Keys":                 {roles: members, doc: "lists the labels and names of the IPNS keys in the peer's IPFS node"},
	"Node.AdoptName":            {roles: members, doc: "moves an IPNS key from the peer's IPFS node to the cluster"},
	"Node.Connected":            {roles: members, doc: "lists the IPFS nodes that the peer's node is connected to"},
	"Node.RepoGC":               {roles: members, doc: "Node.CollectGarbage for peers of the first release"},
	"Node.CollectGarbage":       {roles: members, doc: "runs GC and streams the removed blocks"},
	"Node.GetBlocks":            {roles: members, doc: "streams those of the requested blocks that the peer's node has"},
	"Node.PutBlocks":            {roles: members, doc: "stores the blocks of an add and acknowledges them once they are on disk"},
	"Reuse.Confirm":             {roles: members, doc: "reports whether the peer has hashed its copy of a pin that the caller is about to drop"},
	"Reuse.Copy":                {roles: members, doc: "like Reuse.KeepFor, but fetches the blocks that the node lacks from another destination of the add"},
	"Reuse.Has":                 {roles: members, doc: "reports which of some blocks the peer's node has"},
	"Reuse.Keep":                {roles: members, doc: "Reuse.KeepFor for peers of earlier releases"},
	"Reuse.KeepFor":             {roles: members, doc: "reports which blocks of an add the node has intact, and protects them from GC"},
	"Reuse.Survey":              {roles: members, doc: "lists the blocks of an added DAG that the node lacks, and protects the others from GC"},
	serviceJoiner + ".Join":     {roles: everyone, selfOnly: true, doc: "requests admission with a join token"},
	serviceJoiner + ".Standing": {roles: everyone, doc: "reports whether the caller is a member"},
}

// Allowed reports whether a role may call a method.
func Allowed(role Role, service, method string) bool {
	return slices.Contains(accessRules[service+"."+method].roles, role)
}

// checkSelfOnly rejects a call to a selfOnly method that is about another peer than its sender.
func checkSelfOnly(ctx context.Context, method string, about peer.ID) error {
	from, err := sender(ctx)
	if err != nil {
		return err
	}
	if accessRules[method].selfOnly && from != about {
		return api.Errorf(api.CodeForbidden, "peer %s called %s on behalf of %s; a peer may call it only for itself", from, method, about)
	}
	return nil
}

// sender returns the caller, as authenticated by the transport.
func sender(ctx context.Context) (peer.ID, error) {
	id, err := rpc.GetRequestSender(ctx)
	if err != nil {
		return "", fmt.Errorf("identify the peer that sent the RPC: %w", err)
	}
	return id, nil
}
