package model

import (
	"context"
	"errors"
	"net/http"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// Driver runs a cluster that matches a Setup. A method without an error ends the test if it fails.
type Driver interface {
	Clients
	Machines
	Operator
	Outside
}

// Clients gives access to the APIs. Its methods may run beside Machines.Inject.
type Clients interface {
	// Endpoint returns the APIs of one peer, always with the same transport.
	Endpoint(Peer) Endpoint
	// Balancer returns the APIs of a load balancer, if there is one with a live peer behind it.
	Balancer() (Endpoint, bool)
}

// Machines starts, stops and damages the peers.
type Machines interface {
	// Peers returns the peers that were started with the cluster.
	Peers() []Peer
	// Join starts a new member.
	Join() Peer
	// Faults returns the names of the temporary faults. None of them loses synced data.
	Faults() []string
	// Inject begins a temporary fault. The seed selects its victims.
	Inject(fault string, seed uint64)
	// Stop shuts a peer down cleanly, as a temporary fault.
	Stop(Peer)
	// Isolate cuts a peer off from the others.
	Isolate(Peer)
	// IsolateZone cuts the zone of a peer off from the other zones.
	IsolateZone(Peer)
	// FreezeDisks makes a peer's writes block, as a temporary fault.
	FreezeDisks(Peer)
	// LosePackets drops PacketLoss of a peer's packets, as a temporary fault.
	LosePackets(Peer)
	// Heal ends all temporary faults and isolation, and waits until the peers that are left serve requests.
	Heal()
	// Destroy takes a peer and its disks for good.
	Destroy(Peer)
	// Remove calls request, which reports whether it has ended the peer's membership, and then destroys the peer.
	Remove(p Peer, request func() bool)
	// LoseDisk takes one of the peer's ipfs.disks for good.
	LoseDisk(p Peer, disk int)
	// Rot flips a bit in some of the peer's stored blocks, and returns those.
	Rot(p Peer, seed uint64) []cid.Cid
}

// Storage is the optional part of a Driver that changes a peer's files. Without it, the steps that need it are left out.
type Storage interface {
	// CopyStores copies all stores of a peer at one instant. putBack replaces one of them while the peer is stopped.
	CopyStores(Peer) (putBack func(Store))
	// EmptyStore leaves an empty directory in the place of a stopped peer's store.
	EmptyStore(Peer, Store)
	// LimitSpace shrinks the peer's disks until they have room for so many more bytes of blocks. What is then removed
	// from them makes room. The limit outlasts Heal.
	LimitSpace(p Peer, room int) (lift func())
}

// Racer is the optional part of a Driver that the step race needs.
type Racer interface {
	// Race has several clients pin, unpin and read RaceKeys CIDs in a namespace until beside returns, which must leave
	// the cluster without faults. The driver checks that the requests are linearizable, and never exceed the quota.
	Race(namespace string, beside func())
}

// RaceKeys is the number of CIDs for which the clients of a race compete. They share no block with an item.
const RaceKeys = 5

// Store is a directory of a peer that may have a file system of its own.
type Store string

// The stores.
const (
	Repository Store = "repository" // ipfs/, with the database
	Database   Store = "database"   // ipfs/pebbleds
	LastDisk   Store = "disk"       // of ipfs.disks
)

// PacketLoss is the fraction of its packets that a lossy peer loses.
const PacketLoss = 0.2

// Operator runs the commands that need a peer's machine.
type Operator interface {
	Export(context.Context, Peer) ([]byte, error)
	// Import restores no tokens. It reverts the changes of the given kinds, and keeps the others.
	Import(ctx context.Context, p Peer, export []byte, revert []string) error
	// PlanReplace counts the records that an import with --replace would remove. It changes nothing.
	PlanReplace(ctx context.Context, p Peer, export []byte) (records int, _ error)
	// Stored returns the blocks in a peer's store, without those that an empty node has.
	Stored(context.Context, Peer) ([]cid.Cid, error)
}

// Outside is the IPFS network.
type Outside interface {
	// Offer makes a node outside the cluster serve exactly these blocks, and returns its addresses.
	Offer([]blocks.Block) []multiaddr.Multiaddr
	// Fetch reads a DAG from the cluster as a CAR, as an IPFS client without credentials would.
	Fetch(ctx context.Context, from Peer, root cid.Cid) ([]byte, error)
}

// Peer identifies a member.
type Peer struct {
	Number int // from 0, in the order of joining
	ID     peer.ID
}

// Endpoint has the base URLs of the APIs, and a transport that reaches them.
type Endpoint struct {
	Transport                     http.RoundTripper
	REST, Proxy, Pinning, Gateway string
}

// The administrator in the settings of every peer.
const (
	AdminUser     = "admin"
	AdminPassword = "password-of-the-administrator"
)

// ErrPartial is wrapped in the error of an Import that has begun to store pins.
var ErrPartial = errors.New("partial import")
