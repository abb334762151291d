// Package optional declares the methods that released interfaces cannot gain, and that their users find by
// assertion. The tests of internal/daemon do not compile unless the daemon's values have them.
package optional
