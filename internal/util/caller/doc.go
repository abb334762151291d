// Package caller reads and sets the caller of a request inside a peer, where a context without a
// caller has no rights. Every entry point sets one: a listener sets the client that it accepted, and
// a background worker sets the peer itself.
//
// The exported packages treat a missing caller as the peer itself (see [api.CallerOf]), because
// programs that use them as libraries set none.
package caller
