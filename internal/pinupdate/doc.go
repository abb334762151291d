// Package pinupdate lets go of pins that others replace, as soon as those are whole.
package pinupdate
