// Package wire encodes the request that restores pins with their content. It is a series of frames, each
// preceded by its length as a varint: a Header as JSON, a batch of the importer, one frame per block as in a
// CAR file, and an empty frame, without which the request is incomplete.
package wire
