// Package ignorerules decides which entries of a directory the rules of a .gitignore file leave out.
package ignorerules
