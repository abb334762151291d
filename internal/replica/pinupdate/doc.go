// Package pinupdate finishes pin updates: it unpins the old pin once its replacement has as many
// complete copies.
package pinupdate
