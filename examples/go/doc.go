// This program adds a file with package client, waits for its replicas, lists, reads and unpins it.
//
//	go run ./examples/go
package main
