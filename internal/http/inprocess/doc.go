// Package inprocess connects a program to a peer in the same process, with HTTP over in-memory pipes.
// The connection needs no port, certificate or credentials.
package inprocess
