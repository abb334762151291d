// Package upload implements the two indirect ways of adding content: upload URLs, which are
// single-use tokens in the replicated log, and resumable uploads by the tus protocol, which are
// files on one peer. Both end in an ordinary add. Package restapi has their routes.
package upload
