// Package cidform finds a pin that a user names by the other version of its CID. As in Kubo, the
// CIDv0 and the CIDv1 of one block are separate pins.
package cidform
