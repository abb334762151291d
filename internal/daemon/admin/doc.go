// Package admin implements the local administration commands: through the admin socket while the
// peer runs, and on its data directory while it is stopped.
package admin
