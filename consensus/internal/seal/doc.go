// Package seal adds a checksum field to JSON objects and verifies it.
package seal
