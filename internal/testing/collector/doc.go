// Package collector is an OTLP/HTTP trace collector that runs inside a test.
package collector
