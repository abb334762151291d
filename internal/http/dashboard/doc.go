// Package dashboard serves the web interface at /ui/.
//
// It is a client of the REST API in the same process. Each call carries the identity of the browser's
// user, so the API's scopes, namespace isolation and audit log apply unchanged. The pages check scopes
// only to decide what to offer.
package dashboard
