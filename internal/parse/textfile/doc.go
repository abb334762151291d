// Package textfile reads text as editors, shells and spreadsheets save it: gzipped or not, with any
// line ending, in UTF-8 or in what a byte order mark says. It guesses no encoding.
package textfile
