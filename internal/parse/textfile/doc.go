// Package textfile reads text as editors, shells and spreadsheets save it: gzipped or not, in UTF-8
// or UTF-16, with any line ending.
package textfile
