// Package affinity passes the peers that probably have most of an add's blocks to the leader's Allocate,
// whose only argument is the user's options. It is the counterpart of api.PinRequest.Affinity.
package affinity
