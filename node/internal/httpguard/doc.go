// Package httpguard keeps provider records and origins, which anybody can write, from making a node send HTTP
// requests to private addresses. That concerns HTTP retrieval, and the handshakes of WebSocket and WebTransport.
package httpguard
