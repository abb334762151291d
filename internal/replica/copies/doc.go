// Package copies summarizes what the holders of a pin report, and names the policies that depend on it.
// Code that acts on a pin's status reads it through this package. All functions are pure.
//
// A copy is complete if api.PinInfoShort.Trusted says that it is pinned. The rules that other programs
// need (that one, api.Pin.StoredAt, api.ServiceStatusOf and api.GlobalPinInfo.Stuck) are defined in api and called
// from here.
//
// A copy that is unproven or unreachable counts on the safe side of each question: it is no reason to
// report success or to delete another copy, and since it may be the last one, no reason to give up the pin.
package copies
