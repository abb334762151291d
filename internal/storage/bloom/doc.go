// Package bloom provides an in-memory filter that rules out most keys that a store does not have.
package bloom
