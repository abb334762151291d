// Package announce has a node announce to the public network what it has, and tells how far it is.
package announce
