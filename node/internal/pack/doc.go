// Package pack stores blocks in append-only CAR files, indexed in a Pebble database.
package pack
