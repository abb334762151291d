package remote

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"net"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// NameRecord returns the newest signed record of /ipns/KEY that the node's routing system finds.
func (n *Node) NameRecord(ctx context.Context, name string) ([]byte, error) {
	return n.nameRecord(ctx, name)
}

func (c *conn) nameRecord(ctx context.Context, name string) ([]byte, error) {
	ctx, done, err := c.begin(ctx, "look up "+name)
	if err != nil {
		return nil, err
	}
	defer done()
	var found struct{ Extra string }
	err = c.call(ctx, "routing/get", []string{name}, nil, &found)
	switch {
	case api.CodeOf(err) == api.CodeInternal, api.CodeOf(err) == api.CodeNotFound: // Kubo has no distinct error for a name without a record
		return nil, api.Errorf(api.CodeNotFound, "the external node found no unexpired IPNS record of %s: %w", name, err)
	case err != nil:
		return nil, withCause(ctx, err)
	}
	return base64.StdEncoding.DecodeString(found.Extra)
}

// PutNameRecord stores a signed record of /ipns/KEY in the node's routing system.
func (n *Node) PutNameRecord(ctx context.Context, name string, record []byte) error {
	ctx, done, err := n.begin(ctx, "put the record of "+name)
	if err != nil {
		return err
	}
	defer done()
	request := n.request("routing/put", []string{name}, options{"allow-offline": true}).FileBody(bytes.NewReader(record))
	return withCause(ctx, n.classify(ctx, "routing/put", request.Exec(ctx, new(json.RawMessage))))
}

// LookupTXT returns the DNSLink record at _dnslink.DOMAIN, as the node resolves it. Kubo gives no access
// to other TXT records.
func (n *Node) LookupTXT(ctx context.Context, name string) ([]string, error) {
	ctx, done, err := n.begin(ctx, "look up "+name)
	if err != nil {
		return nil, err
	}
	defer done()
	domain := strings.TrimSuffix(strings.TrimPrefix(name, "_dnslink."), ".")
	var found struct{ Path string }
	err = n.call(ctx, "name/resolve", []string{"/ipns/" + domain}, options{"recursive": false, "nocache": true}, &found)
	if err != nil {
		return nil, &net.DNSError{Name: name, Err: err.Error(), IsNotFound: api.CodeOf(err) == api.CodeInternal}
	}
	return []string{"dnslink=" + found.Path}, nil
}

// DialOrigins tries once to connect the node to the origins, so that a lookup can ask them.
func (n *Node) DialOrigins(ctx context.Context, origins []multiaddr.Multiaddr) {
	if nodes, err := peer.AddrInfosFromP2pAddrs(origins...); err == nil {
		n.Connect(ctx, nodes)
	}
}
