// Package holdfast runs a cluster peer inside a Go program.
//
// A peer is what `cluster-service daemon` runs: an IPFS node, the pinset that it shares with the
// other peers, and the HTTP APIs. [New] validates its options, [Peer.Run] runs it, and
// [Peer.Client] calls it in-process. To talk to a cluster that runs elsewhere, use package client alone.
//
//	peer, err := holdfast.New(holdfast.Options{Dir: "/var/lib/my-program/peer"})
//	if err != nil {
//		return err
//	}
//	ended := make(chan error, 1)
//	go func() { ended <- peer.Run(ctx) }()
//	if err := peer.Ready(ctx); err != nil {
//		return err
//	}
//	cid, err := api.DecodeCid("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy")
//	if err != nil {
//		return err
//	}
//	pinned, err := peer.Client().Pin(ctx, cid, api.PinOptions{Name: "important"})
//
// The data directory holds the peer's identity: keep it, and never share it between peers.
// `cluster-service` can use it too, while no peer runs in it.
//
// # What is stable
//
// This package, client and api are the stable Go API; fields, methods, error codes and settings
// may be added. All other packages may change in any release. Newer versions read the data
// directories, logs and exports of older ones. See docs/reference/stability.md.
package holdfast
