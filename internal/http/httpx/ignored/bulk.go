package ignored

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// OfPin describes the fields without effect in a valid bulk line that pins in a namespace. It refuses the line if they
// ask for another place, unless the line is from a listing, which says where the pin was.
func OfPin(line []byte, namespace string) (warning string, _ error) {
	unused := ops.UnusedOfPinLine(line, namespace)
	found := Describe("these fields have no effect (%s); a line pins in the namespace of its request, and user_allocations chooses holders", unused)
	if !slices.Contains(unused, "namespace") && !slices.Contains(unused, "allocations") {
		return found, nil
	}
	if keys, _ := keysOf(line); slices.Contains(keys, "type") && slices.Contains(keys, "allocations") {
		return found, nil
	}
	return "", Refusal(found)
}
