// Package countfs counts the work that a spinning disk would do for the calls to a file system. The
// counts do not depend on the machine, so tests can assert them.
package countfs
