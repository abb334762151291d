// Package ratelimit limits the download rate of a node and shares it fairly among its fetches.
package ratelimit
