// Package forwarded interprets requests that come through a reverse proxy, and builds links that work
// behind one.
package forwarded
