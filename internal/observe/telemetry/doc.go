// Package telemetry exports a peer's Prometheus metrics.
package telemetry
