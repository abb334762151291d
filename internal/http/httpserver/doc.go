// Package httpserver runs a peer's HTTP APIs. It provides the listeners (TCP, Unix socket, libp2p),
// TLS, connection and request limits, timeouts and CORS, and applies package auth before a request
// reaches an API's handler.
package httpserver
