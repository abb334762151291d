package api

// FallbackSince is the first version of the Raft log commands in which a replaced pin can stay if its
// replacement is removed first. See UnpinRequest.Fallback.
const FallbackSince uint32 = 11
