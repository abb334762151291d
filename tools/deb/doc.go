// Deb builds a Debian package from an nfpm configuration; "make dist" runs it. It is a module of
// its own to keep nfpm out of the product's dependencies, and it compiles only nfpm's Debian format.
package main
