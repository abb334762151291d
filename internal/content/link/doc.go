// Package link creates and lists download links. A link is stored as the token of an upload URL is.
// Package auth verifies it, and the REST API serves it with the handlers of /content.
package link
