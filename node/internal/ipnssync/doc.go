// Package ipnssync resolves and publishes IPNS names without a DHT, by exchanging records among the
// nodes of a cluster.
package ipnssync
