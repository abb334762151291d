// Package listing plans and runs filtered pin queries over the indexes of a pinset.
package listing
