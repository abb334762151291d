// Package api defines the types that peers and clients exchange, their JSON encoding, and the error codes.
//
// The pinset consists of [Pin] values: a [Cid], its [PinOptions] and the peers allocated to it.
// [GlobalPinInfo] is the status of a pin on those peers. Failures are reported as an [Error], whose
// [Code] is preserved between peers, over HTTP and in the client. [CodeOf] extracts it from any error:
//
//	if api.CodeOf(err) == api.CodeNotFound {
//		// the CID is not pinned
//	}
//
// The package does no I/O. Fields and codes may be added; existing ones keep their meaning.
package api
