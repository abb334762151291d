// Package tracing exports OpenTelemetry traces of a peer's requests over OTLP/HTTP.
//
// A trace starts at an HTTP request and reaches the leader in a field of the forwarded request,
// which older peers ignore. Holders learn of a pin from the Raft log, which carries no trace
// context, so the leader sends it to them separately after the commit; fetchTable matches it with
// the fetch, whichever comes first.
//
// Each Tracer has its own provider, because one process may run several peers.
package tracing
