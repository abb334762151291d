// Package acme pins the versions of Caddy and of Pebble, the test CA of Let's Encrypt, which the process tests
// start; see fixture.Options.Domains. It is a module of its own, so that Holdfast depends on neither.
package acme
