// Package adopt derives the settings with which a peer takes over an existing Kubo repository.
package adopt
