// Wordcount is a WASI program that counts the words of each file in /inputs. Build it with
// GOOS=wasip1 GOARCH=wasm.
package main
