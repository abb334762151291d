// Package fake provides fake Kubo and pinning service servers for tests of pin imports.
package fake
