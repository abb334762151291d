package ignored

import "github.com/holdfast-ipfs/holdfast/internal/operation/ops"

// OfPin returns the warning for a valid bulk line that pins in a namespace, or "".
func OfPin(line []byte, namespace string) string {
	return describe("these fields have no effect (%s); a line pins in the namespace of its request, and user_allocations chooses holders",
		ops.UnusedOfPinLine(line, namespace))
}
