// Package ipnssync finds IPNS names without a DHT: the nodes of a cluster tell them to one another.
package ipnssync
