// Package ipnssync exchanges IPNS records among the nodes of a cluster, so that names resolve without
// a DHT and any node with a key can publish its name.
package ipnssync
