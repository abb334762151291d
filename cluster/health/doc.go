// Package health reports the health of the cluster's peers: active alerts, readiness for writes,
// the peer list, and the report that this peer sends to the leader. The alerts are described in
// docs/operations/monitoring.md.
package health
