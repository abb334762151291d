// Package iplimit bounds the resources that unauthenticated clients hold, in total and per IP address.
package iplimit
