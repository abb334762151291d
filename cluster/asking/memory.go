package asking

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

const (
	// batchBytes ends a batch of pins early, and candidateBytes the candidates of a search. See variableMemory.
	batchBytes     = 512 << 10
	candidateBytes = 4 << 20
	// pinCopies counts a pin, the one that is read for its status, and its JSON.
	pinCopies = 4
)

// variableMemory estimates the bytes of the fields that can make a decoded pin a hundred times as large as usual.
func variableMemory(pin *api.Pin) int {
	const entryMemory, originMemory = 80, 512
	memory := len(pin.Name) + originMemory*len(pin.Origins)
	for key, value := range pin.Metadata {
		memory += entryMemory + len(key) + len(value)
	}
	return memory
}

// heldPins charges a request for the most pins that it has kept at once.
type heldPins struct{ share.Peak }

// hold takes memory for pins whose variableMemory adds up to bytes, or refuses the request.
func (h *heldPins) hold(ctx context.Context, bytes int) error {
	return h.Raise(ctx, pinCopies*int64(bytes))
}

func memoryOf(entries []entry) (bytes int) {
	for i := range entries {
		bytes += variableMemory(&entries[i].Pin)
	}
	return bytes
}
