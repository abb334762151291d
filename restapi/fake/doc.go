// Package fake provides a fake cluster for testing the REST API and its clients.
package fake
