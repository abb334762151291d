// Package listenaddr checks that a swarm can listen on a multiaddr. libp2p silently skips an
// address that it has no transport for, as long as another one works.
package listenaddr
