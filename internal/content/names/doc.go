// Package names publishes IPNS names for the REST API. It uses the Kubo RPC commands of the peer's
// node, embedded or external, so the node stores the keys and renews the records. It also moves such keys
// to the cluster.
package names
