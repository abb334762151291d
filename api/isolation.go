package api

// IsolationSince is the first version of the Raft log commands that keeps the claims, limits and usage
// of a namespace independent of other namespaces.
const IsolationSince uint32 = 10

// MaxClaimsPerCid is the number of claims that a namespace other than the default may have on one CID. Every
// write to a CID reads all claims on it, so this bounds what a tenant adds to the cost of others' writes.
// With those that are being replaced, it may have twice as many.
const MaxClaimsPerCid = 100

// Ref identifies a claim among the claims of all namespaces on its CID.
func (c Claim) Ref() string { return c.Namespace + "/" + c.ID.Key }

// MaxUploadURLs is the number of unused upload URLs and API tokens at which a namespace other than the
// default gets no further URL. Every peer stores them.
const MaxUploadURLs = 10_000
