// Package pinningclient runs Kubo's pinning service client against three peers.
package pinningclient
