package api

// IsolationSince is the first version of the Raft log commands that keeps the claims, limits and usage
// of a namespace independent of other namespaces.
const IsolationSince uint32 = 10

// MaxClaimsPerCid is the number of claims that one namespace may have on one CID. Every write to a CID
// reads all claims on it, so this bounds what a namespace adds to the cost of other namespaces' writes.
const MaxClaimsPerCid = 100
