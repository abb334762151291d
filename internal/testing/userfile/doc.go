// Package userfile checks that a command which rewrites a file leaves it as its owner had set it up.
package userfile
