// Package tunnel lets a client use a server as its HTTP proxy, with that server as the only destination.
package tunnel
