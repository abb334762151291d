// Package proof creates and verifies storage proofs. A nonce selects a sample of a pin's blocks,
// and the holder signs a hash of them. Anyone can verify the result offline.
package proof
