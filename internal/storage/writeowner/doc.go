// Package writeowner names the request that writes blocks, so that its lease protects only those from GC.
package writeowner
