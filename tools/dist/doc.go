// Dist builds the release files into dist/; "make dist" runs it from the root of the source tree.
package main
