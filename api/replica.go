package api

// ReplicaReport is what a peer reports about its replica of the pinset, so that the
// other peers can compare it with theirs.
type ReplicaReport struct {
	// Format says what the digests cover. Digests of different formats are not compared.
	Format uint32
	// Digests are the current digest, followed by a few earlier ones. There are none
	// while the digest is being computed, and while the peer resyncs.
	Digests []PinsetDigest `json:",omitempty"`
	// Resyncing says that the peer has discarded its log and waits for a snapshot.
	Resyncing bool `json:",omitempty"`
}

// PinsetDigest is the digest that a pinset had at every log index from First to Last.
type PinsetDigest struct {
	First, Last uint64
	Sum         uint64
}
