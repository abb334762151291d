// Package earlystatus asks the holders of a pin for its status while a request waits for its read index.
//
// It builds no result. The request does that afterwards, from the current pinset, and its calls to the holders get
// the early answers for the pins whose revision is still the same. An answer belongs to one request (INV-STATUS).
package earlystatus
