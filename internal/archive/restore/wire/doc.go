// Package wire encodes the request that restores pins with their content. It is a series of frames, each
// preceded by its length as a varint: a Header as JSON, a batch of the importer, one frame per block as in a
// CAR file, and an empty frame, without which the request is incomplete. In place of a block that the cluster has,
// there may be a reference: a zero byte, the CID and padding. Earlier releases refuse that as an invalid CID.
package wire
