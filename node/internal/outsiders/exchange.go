package outsiders

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// The DHT shares outsiders only through members that are its servers, and a member behind NAT is none.
// The response to an empty stream is a JSON list of addresses.
const (
	protocol        = "/holdfast/outsiders/1"
	requestTimeout  = 3 * time.Second
	maxResponseSize = 64 << 10
)

// serve tells a member to which outsiders this node is connected.
func (k Keeper) serve(s network.Stream) {
	if !k.IsMember(s.Conn().RemotePeer()) {
		_ = s.Reset()
		return
	}
	_ = s.SetDeadline(time.Now().Add(requestTimeout)) // the response fits into the stream's window
	ids, _ := k.connected()
	if json.NewEncoder(s).Encode(encode(k.describe(ids))) != nil {
		_ = s.Reset()
		return
	}
	_ = s.Close()
}

// askMembers returns the outsiders of some connected members.
func (k Keeper) askMembers(ctx context.Context) []peer.AddrInfo {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	members := sample(slices.DeleteFunc(k.Host.Network().Peers(), func(id peer.ID) bool { return !k.IsMember(id) }))
	responses := make([][]string, len(members))
	var requests sync.WaitGroup
	for i, id := range members {
		requests.Go(func() {
			var err error
			if responses[i], err = k.ask(ctx, id); err != nil { // private nodes and earlier releases lack the protocol
				k.Logger.Debug("a member did not name its outsiders", "node", id, "err", err)
			}
		})
	}
	requests.Wait()
	return decode(slices.Concat(responses...))
}

func (k Keeper) ask(ctx context.Context, member peer.ID) (texts []string, err error) {
	s, err := k.Host.NewStream(network.WithNoDial(ctx, "only connected members are asked"), member, protocol)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	err = json.NewDecoder(io.LimitReader(s, maxResponseSize)).Decode(&texts)
	return texts, err
}
