// Package client is the Go client of a cluster's REST API.
//
// [New] creates a [Client] from the addresses of one or more peers. The client is safe for
// concurrent use. It fails over to the next peer when one is unreachable, and retries a write with
// the same request ID, so that it takes effect once.
//
//   - [Client.Pin], [Client.Unpin] and [Client.Bulk] change the pinset. Success means that a quorum
//     has stored the change.
//   - [Client.AddPaths] and [Client.Add] upload content and pin it.
//   - [Client.Status] and [Client.WaitFor] report the status of a pin on each peer.
//   - The embedded [Members] manages peers and GC, and [Copies] manages replicas.
//   - [Client.CreateNamespace], [Client.CreateToken], [Client.UsageReport] and [Client.Audit] serve
//     many tenants from one cluster. [Client.In] acts in a tenant's namespace.
//   - Listings are iterators. An error is always their last element.
//
// Errors keep the code that the peer gave them; see [api.CodeOf]. A program that embeds a peer
// (package holdfast) can get a client from it.
package client
