// Wordcount is a WASI program that counts the words of each file in /inputs.
//
//	GOOS=wasip1 GOARCH=wasm go build ./examples/bacalhau/wordcount
package main
