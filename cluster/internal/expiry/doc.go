// Package expiry unpins the pins whose expiry time has passed. It waits while the leader's clock
// disagrees with the majority.
package expiry
