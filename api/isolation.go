package api

// IsolationSince is the first version of the Raft log commands that keeps the claims, limits and usage
// of a namespace independent of other namespaces.
const IsolationSince uint32 = 10
