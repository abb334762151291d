// Package rpc implements the calls between peers.
//
// Client has one typed method for each service method, and Allowed says who may call it. Errors
// travel in a field of the reply, because gorpc keeps only their text. The Transport is libp2p in
// production and Memory in simulation. "The first release" means peers that still run the first
// release of Holdfast, as during a rolling upgrade.
package rpc
