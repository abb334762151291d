// Package rpc implements the calls between peers.
//
// Client has one typed method for each service method, and Allowed says who may call it. Errors
// travel in a field of the reply, because gorpc keeps only their text. The Transport is libp2p in
// production and Memory in simulation.
package rpc
