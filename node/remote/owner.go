package remote

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// minKuboMinor is the first Kubo 0.x that returns the name of a pin looked up by CID.
const minKuboMinor = 38

// clusterPinName is the name of the cluster's pins in the node. Its bookkeeping pins, for which
// api.IsNote is true, belong to the cluster too; all others are user pins.
const clusterPinName = "holdfast"

func isClusterPin(name string) bool {
	return name == clusterPinName || api.IsNote(name)
}

// ownerMarker is an identity CID whose pin name records the peer that owns the node. A pin works
// with both Kubo and a cluster, and disappears with the other pins when the repository is emptied.
// The inline text determines the CID and must not change.
var ownerMarker = func() cid.Cid {
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.IDENTITY, MhLength: -1}.Sum([]byte("the node of a holdfast peer"))
	if err != nil {
		panic(err) // cannot fail for a short text
	}
	return c
}()

// identity is what the node reports about itself.
type identity struct {
	id        peer.ID
	addresses []multiaddr.Multiaddr
	version   string
}

// identify queries the node's identity and checks that its version is supported.
func (c *client) identify(ctx context.Context) (identity, error) {
	var program struct{ Version string }
	if err := c.quickCall(ctx, "version", nil, nil, &program); err != nil {
		return identity{}, err
	}
	var major, minor int
	if _, err := fmt.Sscanf(program.Version, "%d.%d", &major, &minor); err != nil {
		return identity{}, api.Errorf(api.CodeUnsupported, "%s reports version %q, which is not a Kubo version", c.name, program.Version)
	}
	if major == 0 && minor < minKuboMinor {
		return identity{}, api.Errorf(api.CodeUnsupported, "%s is Kubo %s; 0.%d or later is required for named pins", c.name,
			program.Version, minKuboMinor)
	}
	var self struct {
		ID        string
		Addresses []string
	}
	if err := c.quickCall(ctx, "id", nil, nil, &self); err != nil {
		return identity{}, err
	}
	out, err := identity{version: program.Version}, error(nil)
	if out.id, err = peer.Decode(self.ID); err != nil {
		return out, api.Errorf(api.CodeUnsupported, "%s reports an invalid peer ID: %w", c.name, err)
	}
	for _, text := range self.Addresses {
		if addr, err := multiaddr.NewMultiaddr(text); err == nil {
			out.addresses = append(out.addresses, addr)
		}
	}
	return out, nil
}

// owner returns the peer that owns the node, or "" if none does, and the repository ID.
func (c *client) owner(ctx context.Context) (peer.ID, string, error) {
	names, err := c.pinNames(ctx, []cid.Cid{ownerMarker})
	if err != nil {
		return "", "", err
	}
	ownerID, repository, _ := strings.Cut(strings.TrimPrefix(names[ownerMarker], api.NoteOwner), " ")
	if ownerID == "" {
		return "", "", nil
	}
	id, err := peer.Decode(ownerID)
	if err != nil {
		return "", "", api.Errorf(api.CodeConflict,
			"the owner pin %s in %s has the name %q, which contains no valid peer ID; remove it there with 'ipfs pin rm'",
			ownerMarker, c.name, names[ownerMarker])
	}
	return id, repository, nil
}

// Probe checks that a new peer can use the node, and returns the node's ID and version.
func Probe(ctx context.Context, c Config) (id peer.ID, version string, err error) {
	client, err := newClient(c)
	if err != nil {
		return "", "", err
	}
	defer client.transport.next.CloseIdleConnections()
	node, err := client.identify(ctx)
	if err != nil {
		return "", "", err
	}
	owner, _, err := client.owner(ctx)
	if err == nil && owner != "" && owner != c.Owner {
		err = client.ownedError(owner)
	}
	return node.id, node.version, err
}

// ownedError returns the error for a node that another peer owns.
func (c *client) ownedError(by peer.ID) error {
	return api.Errorf(api.CodeConflict, "%s is already used by peer %s, and one copy would count as two: give each peer its own node. "+
		"If that peer is permanently gone, release the node there with 'ipfs pin rm %s'", c.name, by, ownerMarker)
}

// takeOwnership marks the node as owned by self, unless another peer owns it, and returns the
// repository ID. If two peers race, the later one wins, and the other notices at its next health check.
func (c *client) takeOwnership(ctx context.Context, self peer.ID) (repository string, err error) {
	owner, repository, err := c.owner(ctx)
	switch {
	case err != nil:
		return "", err
	case owner == self && repository != "":
		return repository, nil
	case owner != "" && owner != self:
		return "", c.ownedError(owner)
	}
	name := fmt.Sprintf("%s%s %s", api.NoteOwner, self, strings.ToLower(rand.Text()))
	if err := c.quickCall(ctx, "pin/add", []string{ownerMarker.String()}, options{"name": name}, nil); err != nil {
		return "", err
	}
	owner, repository, err = c.owner(ctx)
	if err == nil && owner != self {
		err = c.ownedError(owner)
	}
	return repository, err
}
