// Go is the example of package client. It adds a file, waits for its replicas, lists, reads and unpins it.
package main
