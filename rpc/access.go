package rpc

import (
	"context"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Role is what a caller is to the peer that it calls.
type Role int

// The roles. Who wants to join, and who was removed, is a stranger.
const (
	Stranger Role = iota
	Learner
	Voter
	Leader
)

// Names of the services on the wire.
const (
	serviceCluster = "Cluster"
	serviceTracker = "Tracker"
	serviceMonitor = "Monitor"
	serviceNode    = "Node"
	// serviceJoiner is not part of the rpc protocol, but has its own.
	serviceJoiner = "Joiner"
)

// A rule says who may call a method.
type rule struct {
	who  []Role
	does string // for docs/reference/protocols.md
	// own says that a caller may speak of itself alone: the peer that the request
	// is about has to be the one that sent it.
	own bool
}

var (
	members  = []Role{Learner, Voter, Leader}
	everyone = []Role{Stranger, Learner, Voter, Leader}
)

// access is who may call what. What is not in it, nobody may.
var access = map[string]rule{
	// Requests of users, which any member passes on to the leader. Who is not the
	// leader says so.
	"Cluster.Pin":                {who: members, does: "pins; the leader decides"},
	"Cluster.Unpin":              {who: members, does: "unpins"},
	"Cluster.Bulk":               {who: members, does: "carries out lines of a bulk write"},
	"Cluster.Allocate":           {who: members, does: "tells which peers shall hold what is about to be added"},
	"Cluster.ConfirmUnpins":      {who: members, does: "lets a user unpin more who has unpinned much"},
	"Cluster.ReadIndex":          {who: members, does: "tells a log index that covers every write acknowledged so far"},
	"Cluster.RemovePeer":         {who: members, does: "removes a member"},
	"Cluster.SetRole":            {who: members, does: "stores what an operator wishes a member's role to be"},
	"Cluster.TransferLeadership": {who: members, does: "makes another voter the leader"},
	"Cluster.Drain":              {who: members, does: "tells how far the drain of a member is, and begins or cancels it"},
	"Cluster.Repair":             {who: members, does: "tells how the leader moves copies, and what holds it up"},
	"Cluster.Maintain":           {who: members, does: "lists what is in maintenance, and begins or ends one"},
	"Cluster.Policy":             {who: members, does: "tells how far the pins follow the defaults, and compares, begins or cancels to change those that do not"},
	"Cluster.Rebalance":          {who: members, does: "tells how full the members are, and plans, begins or cancels to make them equally full"},
	"Cluster.CreateToken":        {who: members, does: "makes a join token valid"},
	// What a stranger asked of a member.
	"Cluster.Join": {who: members, does: "passes on to the leader what a stranger asked of a member"},
	// What a member tells the leader of itself.
	"Cluster.Decline":   {who: members, own: true, does: "says that a peer cannot hold a pin, so that another is chosen"},
	"Cluster.PutMember": {who: members, own: true, does: "changes name, addresses and version in a member's record"},
	"Monitor.Report":    {who: members, own: true, does: "brings the report of every two seconds; the answer is the leader's view of all peers"},
	// What members ask one another.
	"Cluster.LocalID":       {who: members, does: "tells who a peer is"},
	"Cluster.IsMember":      {who: members, does: "tells whether a peer is a member"},
	"Cluster.Whereabouts":   {who: members, does: "tells where another member is reached now"},
	"Cluster.Standing":      {who: members, does: "does what Joiner.Standing does, for peers of an older version"},
	"Tracker.Status":        {who: members, does: "tells how far a peer got with one pin"},
	"Tracker.StatusAll":     {who: members, does: "does what Tracker.StatusEach does, for peers of an older version"},
	"Tracker.StatusEach":    {who: members, does: "streams how far a peer got with its pins"},
	"Tracker.Recover":       {who: members, does: "tries one pin again"},
	"Tracker.RecoverAll":    {who: members, does: "does what Tracker.RecoverEach does, for peers of an older version"},
	"Tracker.RecoverEach":   {who: members, does: "tries failed pins again and streams them"},
	"Tracker.Below":         {who: members, does: "tells which blocks a peer keeps through pins above them, and through which"},
	"Tracker.Scrub":         {who: members, does: "tells how far a peer is with reading again what its pins need, and starts or pauses that"},
	"Tracker.Prove":         {who: members, does: "shows that a peer has a pin: it signs a hash over some of the blocks, which the nonce of the question chooses. It reads 8 MiB at most, for two callers at a time"},
	"Node.RepoStat":         {who: members, does: "tells the size of a peer's IPFS repository"},
	"Node.DrainWarnings":    {who: members, does: "tells what a drain leaves behind on a peer's IPFS node"},
	"Node.Connected":        {who: members, does: "tells with which IPFS nodes a peer's is connected"},
	"Node.RepoGC":           {who: members, does: "does what Node.CollectGarbage does, for peers of an older version"},
	"Node.CollectGarbage":   {who: members, does: "collects garbage and streams what was removed"},
	"Node.GetBlocks":        {who: members, does: "streams the blocks that a peer's IPFS node has, of those asked for"},
	"Node.PutBlocks":        {who: members, does: "brings blocks of an add, and acknowledges them when they are on the disk"},
	serviceJoiner + ".Join": {who: everyone, own: true, does: "asks to be admitted, with a join token"},
	// The answer is about who asks.
	serviceJoiner + ".Standing": {who: everyone, does: "tells whether who asks is a member"},
}

// Allowed says whether a peer may call a method.
func Allowed(role Role, service, method string) bool {
	return slices.Contains(access[service+"."+method].who, role)
}

// ownCall refuses a call of somebody who speaks of another peer than itself,
// where the rule of the method wants that.
func ownCall(ctx context.Context, method string, about peer.ID) error {
	from, err := sender(ctx)
	if err != nil {
		return err
	}
	if access[method].own && from != about {
		return api.Errorf(api.CodeForbidden, "peer %s called %s about %s; a peer speaks of itself", from, method, about)
	}
	return nil
}

// sender tells who made a call; the transport authenticated it.
func sender(ctx context.Context) (peer.ID, error) {
	id, err := rpc.GetRequestSender(ctx)
	if err != nil {
		return "", fmt.Errorf("read the sender of a call: %w", err)
	}
	return id, nil
}
